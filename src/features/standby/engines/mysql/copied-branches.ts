import type { GtidEvent } from '../../../../base/core/binary-log/gtid-events.ts';
import { GtidRuns } from '../../../../base/core/binary-log/gtid-runs.ts';
import { bodyOf } from '../../../../base/core/binary-log/log-events.ts';
import { TransactionDecoder } from '../../../../base/core/binary-log/transaction-decoder.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { withMysql } from '../../../../base/engines/mysql/session/connection.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { numberOf, textOf, type SqlAddress, type SqlSession } from '../../../../base/engines/sql.ts';
import { gtidOf } from '../../../../base/changes/rows/change-queue.ts';
import { LogStream, type LogServer } from '../../../../base/changes/log-stream.ts';

/** In ms. The manager ends the branches of compute nodes within seconds, but clients of a proxy end their own. */
const patienceMs = 3_600_000;
const pollMs = 200;
/** XA_RBROLLBACK: the answer for a recovered branch that has changed nothing. It has ended. */
const rolledBack = 1402;

interface Decision {
  readonly isCommit: boolean;
  readonly gtid: GtidEvent;
}

/**
 * Ends the prepared branches of a clone as its donor has ended them. Their rows are locked until then, so no transaction in
 * between depends on the order.
 * @param copy a session that may write, and logs nothing, with a server on the clone
 * @returns the transactions of the copy, with these decisions
 * @throws KlusterError standby_copy_failed
 */
export async function endCopiedBranches(
  copy: SqlSession,
  donor: SqlAddress,
  signal: AbortSignal,
): Promise<GtidSet> {
  const cloned = GtidSet.parse(await executedGtids(copy));
  const branches = await preparedXids(copy);
  if (branches.length === 0) return cloned;
  const decisions = await withMysql(donor, signal, async (session) => {
    const server = { address: donor, session, signal };
    await awaitEnd(server, branches);
    return readDecisions(server, cloned, branches);
  });
  const decided = new GtidRuns();
  for (const xid of branches) {
    // MySQL logs no step of a branch that has no changes for the log.
    const found = decisions.get(xid);
    await copy
      .query(`XA ${found?.isCommit === true ? 'COMMIT' : 'ROLLBACK'} ${xid}`)
      .catch((error: unknown) => {
        if (!(error instanceof EngineSqlError) || error.errno !== rolledBack) throw error;
      });
    if (found !== undefined) decided.add(found.gtid);
  }
  return cloned.union(decided.toSet());
}

/** All prepared branches, also those of other clients than compute nodes, as the binary log spells them. */
async function preparedXids(session: SqlSession): Promise<readonly string[]> {
  return (await session.query('XA RECOVER CONVERT XID')).map((row) => {
    const bytes = Buffer.from(textOf(row, 'data').slice('0x'.length), 'hex');
    const length = numberOf(row, 'gtrid_length');
    return `X'${bytes.toString('hex', 0, length)}',X'${bytes.toString('hex', length)}',${textOf(row, 'formatID')}`;
  });
}

async function awaitEnd({ address, session, signal }: LogServer, branches: readonly string[]): Promise<void> {
  const deadline = performance.now() + patienceMs;
  for (let open = branches; ; await sleep(pollMs, signal)) {
    const prepared = await preparedXids(session);
    open = open.filter((xid) => prepared.includes(xid));
    if (open.length === 0) return;
    if (performance.now() < deadline) continue;
    throw new KlusterError(
      'standby_copy_failed',
      `${colonAddress(address)} has had prepared transactions for an hour: end ${open.join(' and ')} with XA COMMIT or XA ROLLBACK on the primary of its shard`,
    );
  }
}

/** Reads the log after the clone until it has all decisions, or all that the donor has executed. */
async function readDecisions(
  server: LogServer,
  cloned: GtidSet,
  branches: readonly string[],
): Promise<ReadonlyMap<string, Decision>> {
  const later = GtidSet.parse(await executedGtids(server.session)).subtract(cloned);
  const decisions = new Map<string, Decision>();
  const stream = await LogStream.open(server, cloned, null);
  await stream.use(async () => {
    const read = new GtidRuns();
    let open: GtidEvent | null = null;
    let bytesLeft = 0;
    while (decisions.size < branches.length && !read.toSet().contains(later)) {
      await stream.arrival();
      for (const event of stream.take()) {
        const begun = gtidOf(event);
        if (begun !== null) [open, bytesLeft] = [begun, begun.length];
        if (open === null) continue;
        const decoder = new TransactionDecoder();
        decoder.read(event.type, bodyOf(event), 0);
        const { branch, xid } = decoder;
        // A client may use the name again.
        if (branch !== null && branch.step !== 'prepare' && branches.includes(xid) && !decisions.has(xid))
          decisions.set(xid, { isCommit: branch.step === 'commit', gtid: open });
        bytesLeft -= event.length;
        if (bytesLeft > 0) continue;
        read.add(open);
        open = null;
      }
    }
  });
  return decisions;
}
