import { endTracking } from '../../../../base/engines/mysql/copies/page-tracking.ts';
import { linkedSignal } from '../../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { pause, sleep } from '../../../../base/core/timing.ts';
import type { DataCopies } from '../../../../base/engines/engine.ts';
import { endLocalClone } from '../../../../base/engines/mysql/local-clone.ts';
import {
  cloneBeside,
  isDonorBusy,
  readCloneProgress,
} from '../../../../base/engines/mysql/replication/clone.ts';
import { withMysql } from '../../../../base/engines/mysql/session/connection.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlAddress } from '../../../../base/engines/sql.ts';
import { removeTree } from '../../../../base/system/file-tree.ts';
import { architectureRefusal } from '../../../../base/core/placement/architecture.ts';
import {
  donorRefusal,
  readComparedValues,
  serverArchitecture,
  setComparedValues,
} from '../../../../base/engines/mysql/replication/clone-conditions.ts';
import { longestStatementMs } from '../../../../base/engines/long-statement.ts';

export interface PeerClone {
  /** The server that receives the data. */
  readonly recipient: Pick<DataCopies, 'ask'>;
  readonly donor: SqlAddress;
  readonly directory: string;
  readonly authorityFile: string;
  readonly report: (progress: {
    readonly doing: string;
    readonly done: number;
    readonly total: number;
  }) => void;
}

/** In ms; for a donor that is copied for somebody else. */
const donorWaitMs = 48 * 3_600_000;
/** In ms. MySQL itself continues a clone after a break of the network of up to five minutes. */
const stallMs = 360_000;
const lookMs = 500;
const busyDonorMs = 2000;
const endMs = 60_000;

/**
 * Proves that this site reaches the donor, and that MySQL would begin the clone.
 * @throws KlusterError clone_refused, standby_copy_failed
 */
export async function requirePeerClone(
  { recipient, donor }: Pick<PeerClone, 'recipient' | 'donor'>,
  signal: AbortSignal,
): Promise<void> {
  const own = await recipient.ask(serverArchitecture, signal);
  const what = `${colonAddress(donor)} cannot be copied`;
  const why = await withMysql(
    donor,
    signal,
    async (session) => architectureRefusal(await serverArchitecture(session), own) ?? donorRefusal(session),
  ).catch((error: unknown) => {
    if (!(error instanceof EngineSqlError)) throw error;
    throw new KlusterError('standby_copy_failed', `${what}: ${errorText(error)}`, { cause: error });
  });
  if (why !== null) throw new KlusterError('clone_refused', `${what}: ${why}`);
}

/**
 * Lets a server write the data of a server at the other site into a new directory. It waits while the donor is copied for
 * somebody else.
 * @throws KlusterError standby_copy_failed
 */
export async function cloneFromPeer(clone: PeerClone, signal: AbortSignal): Promise<void> {
  const { recipient, donor, directory, report } = clone;
  const deadline = performance.now() + donorWaitMs;
  for (;;) {
    try {
      await attempt(clone, signal);
      return;
    } catch (error) {
      // The server would continue the copy without its client.
      await recipient.ask(endLocalClone, AbortSignal.timeout(endMs)).catch(() => undefined);
      signal.throwIfAborted();
      if (!(error instanceof EngineSqlError)) throw error;
      if (!isDonorBusy(error.message) || performance.now() > deadline) {
        const reason = `the clone of ${colonAddress(donor)} failed: ${errorText(error)}`;
        throw new KlusterError('standby_copy_failed', reason, { cause: error });
      }
    }
    report({ doing: `waiting until ${colonAddress(donor)} has ended another copy`, done: 0, total: 0 });
    await removeTree(directory);
    await sleep(busyDonorMs, signal);
  }
}

async function attempt(clone: PeerClone, signal: AbortSignal): Promise<void> {
  const { recipient, donor } = clone;
  const own = await recipient.ask(readComparedValues, signal);
  const running = linkedSignal(signal);
  const watching = watch(clone, running.signal).then((stall) => {
    if (stall !== null) running.abort(stall);
  });
  try {
    await withMysql(donor, running.signal, async (held) => {
      await endTracking(held);
      const values = await readComparedValues(held);
      await recipient.ask((session) => setComparedValues(session, values), running.signal);
      await recipient.ask(
        (session) => cloneBeside(session, { ...clone, account: donor }, longestStatementMs),
        running.signal,
      );
    });
  } finally {
    running.abort(new Error('the clone has ended'));
    running.release();
    await watching;
    // A server that has ended starts with its own values.
    await recipient
      .ask((session) => setComparedValues(session, own), AbortSignal.timeout(endMs))
      .catch((error: unknown) => {
        if (!(error instanceof EngineSqlError) || !error.connectionLost) throw error;
      });
  }
}

/** Reports the progress. Returns an error when there is none for too long, and null when the signal is aborted. */
async function watch(
  { recipient, donor, report }: PeerClone,
  signal: AbortSignal,
): Promise<KlusterError | null> {
  let done = 0;
  let changedAt = performance.now();
  while (performance.now() - changedAt < stallMs) {
    await pause(lookMs, signal);
    if (signal.aborted) return null;
    // If the server has ended, the clone itself fails.
    const progress = await recipient.ask(readCloneProgress, signal).catch(() => null);
    if (progress === null) continue;
    if (progress.transferred !== done) changedAt = performance.now();
    done = progress.transferred;
    report({ doing: 'copying', done, total: progress.expected });
  }
  return new KlusterError(
    'standby_copy_failed',
    `${colonAddress(donor)} has sent no data for ${String(stallMs / 1000)} s, after ${String(done)} bytes`,
  );
}
