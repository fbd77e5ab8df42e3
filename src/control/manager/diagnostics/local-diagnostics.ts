import { hostname } from 'node:os';
import type { Readable } from 'node:stream';
import type { Catalog } from '../../catalog/catalog.ts';
import type { DiagnosticsRequest } from '../../../base/core/api/diagnostics-json.ts';
import { readHomeConfig } from '../home-config.ts';
import type { Home } from '../home.ts';
import { readLiveProcess } from '../process-file.ts';
import { collectFiles, filesOfHome } from './collect-files.ts';
import { collectHistory } from './collect-history.ts';
import { diagnosticsArchive } from './collection.ts';
import { hideKnownSecrets } from './known-secrets.ts';
import { scopeOf } from './scope.ts';

interface Circumstances {
  readonly home: Home;
  /** Throws if this machine cannot open the metadata database. */
  readonly catalog: () => Catalog;
  /** Why no manager writes the archive. */
  readonly reason: string;
}

/**
 * An archive without a manager: the files of this machine, and what the metadata database has.
 * @throws KlusterError cluster_not_found
 */
export async function localDiagnostics(
  request: DiagnosticsRequest,
  { home, catalog, reason }: Circumstances,
): Promise<Readable> {
  const scope = await scopeOf(request, catalog);
  return diagnosticsArchive('command', scope, async (collection) => {
    await hideKnownSecrets(collection, home, catalog);
    collection.miss('versions, status, topology, doctor, jobs, statements and lock waits', reason);
    collection.miss(
      'the other machines',
      'only a manager can ask their agents; run `kluster diagnostics --local` on each',
    );
    // A configuration that cannot be read is named in the index with the other files.
    const hostaddr = (await readHomeConfig(home).catch(() => undefined))?.hostaddr ?? hostname();
    await collection.ask(`machines/${hostaddr}/processes.json`, async () => ({
      manager: (await readLiveProcess(home.managerPidFile))?.pid ?? null,
      agent: (await readLiveProcess(home.agentPidFile))?.pid ?? null,
    }));
    await collectFiles(collection, { hostaddr, files: filesOfHome(home) }, scope);
    await collectHistory(collection, catalog, scope);
  });
}
