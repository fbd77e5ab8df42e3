import { setTimeout as sleep } from 'node:timers/promises';
import { folderOf } from '../../src/base/core/backups/folders.ts';
import { sharedAbort } from '../../src/base/core/shared-abort.ts';
import { installationSecret } from '../../src/control/manager/secrets.ts';
import type { LogPiece } from '../../src/features/backups/vault/logs/log-piece.ts';
import { LogStore } from '../../src/features/backups/vault/logs/log-store.ts';
import { isRelayServer } from '../../src/features/backups/vault/logs/relay-server.ts';
import { openVault } from '../../src/features/backups/vault/open-vault.ts';
import type { BenchInstallation } from '../support/installation.ts';
import { meanwhile } from './meanwhile.ts';

const intervalMs = 100;

/** In seconds. */
interface Lags {
  readonly all: readonly number[];
  /** Without the logs of what a replica has received but not executed. */
  readonly executed: readonly number[];
}

/**
 * While a shard is written to continuously, measures how many seconds of commits are missing in the backup
 * storage. Everything from before must be stored already.
 * @param isCounted whether the present moment belongs to the result
 */
export async function lagDuring(
  installation: BenchInstallation,
  path: string,
  work: () => Promise<unknown>,
  isCounted = (): boolean => true,
): Promise<Lags> {
  const [cluster] = await installation.client.clusters();
  const [shard] = cluster?.shards ?? [];
  if (cluster === undefined || shard === undefined) throw new Error('there is no shard');
  const secret = await installationSecret(installation.home);
  const series = { clusterName: cluster.cluster_name, series: '' };
  const folder = folderOf({ installationSecret: secret }, series, shard.shard_name);
  const vault = await openVault({ kind: 'directory', path });
  const store = new LogStore({ vault, folder, key: null });
  const lags = { all: [] as number[], executed: [] as number[] };
  const begunAt = Date.now() * 1000;
  const note = (pieces: readonly LogPiece[], into: number[]): void => {
    const stored = Math.max(begunAt, ...pieces.map(({ committedAt }) => committedAt));
    if (isCounted()) into.push(Date.now() / 1000 - stored / 1e6);
  };
  try {
    await meanwhile(work, async () => {
      const pieces = await store.pieces(sharedAbort().signal);
      note(pieces, lags.all);
      note(
        pieces.filter(({ server }) => !isRelayServer(server)),
        lags.executed,
      );
      await sleep(intervalMs);
    });
    return lags;
  } finally {
    vault.close();
  }
}
