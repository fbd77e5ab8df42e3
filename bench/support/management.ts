import { Catalog } from '../../src/control/catalog/catalog.ts';
import { clusterScope, type Credential } from '../../src/control/catalog/trust/credentials.ts';
import { MetadataDatabase } from '../../src/control/catalog/database/database.ts';
import { clusterId } from '../../src/base/core/ids.ts';
import { catalogKey, readMetadataCredentials } from '../../src/control/manager/secrets.ts';
import type { BenchInstallation } from './installation.ts';

/** The manager's account on the storage nodes of a cluster, decrypted with the keys of its home. */
export async function managementOf({ home }: BenchInstallation, cluster = 1): Promise<Credential> {
  const metadata = await readMetadataCredentials(home);
  const [at] = metadata?.nodes ?? [];
  if (metadata === undefined || at === undefined) throw new Error('the home names no metadata server');
  const database = MetadataDatabase.open({ ...at, user: metadata.user, password: metadata.password });
  try {
    const catalog = new Catalog(database, await catalogKey(home));
    const found = (await catalog.credentials.read(clusterScope(clusterId(cluster)))).get('management');
    if (found === undefined) throw new Error('the cluster has no management account');
    return found;
  } finally {
    await database.close();
  }
}
