import type { MetadataCluster } from '../catalog/nodes/metadata-cluster.ts';
import type { MetadataRecord } from '../catalog/nodes/metadata-record.ts';
import type { Home } from './home.ts';
import { readMetadataCredentials, writeMetadataCredentials } from './secrets.ts';

/** The same file, after the password of the administrator was replaced. */
export async function storeMetadataPassword(home: Home, password: string): Promise<void> {
  const known = await readMetadataCredentials(home);
  if (known !== undefined) await writeMetadataCredentials(home, { ...known, password });
}

/**
 * Updates the file in which `kluster connect`, `kluster url` and other commands find the metadata servers. Every manager
 * does this, because these commands have to work on its machine when another machine is lost.
 */
export async function storeMetadataNodes(
  home: Home,
  cluster: Pick<MetadataCluster, 'accounts'>,
  record: MetadataRecord,
): Promise<void> {
  const nodes = record.nodes.map(({ hostaddr, port }) => ({ hostaddr, port }));
  const known = await readMetadataCredentials(home);
  if (JSON.stringify(known?.nodes) === JSON.stringify(nodes)) return;
  const { user, password } = cluster.accounts(record).management;
  await writeMetadataCredentials(home, { nodes, user, password });
}
