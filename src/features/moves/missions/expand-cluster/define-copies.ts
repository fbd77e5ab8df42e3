import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { recordMove, setMoveStage } from '../../catalog/table-moves.ts';
import { runOperation } from '../../../../base/client/agent-operation.ts';
import { colonAddress, isInUse, type HostPort } from '../../../../base/core/model.ts';
import { atTable } from '../../../../base/engines/mysql/at-table.ts';
import { waitForGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import {
  definitionDigest,
  dropTables,
  expectFiles,
  linkCopies,
  makeEmptyCopy,
  rebuildTable,
  unlinkTables,
  withFormerColumns,
} from '../../../../base/engines/mysql/table-copies.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { failoverRetry } from '../../../../control/missions/nodes/instances.ts';
import type { NodePlace } from '../../../../control/missions/nodes/shard-now.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { awaitReplicas } from './await-replicas.ts';
import { moveOf, shardsOf, type Move, placeholderOf, sharingBeforeImage } from './move.ts';
import { closeFormerWays } from './way-back.ts';
import { tableText } from '../../../../control/queries/tables/tables-to-move.ts';
import { defined, isPhysical, stepPaths } from './prepared.ts';
import type { Way } from './way.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import { untilAlone, besideOthers } from '../../../../control/missions/shared-locks.ts';
import { quoteTable } from '../../../../base/engines/mysql/session/quote.ts';

/** Creates the tables on the new shard, empty. If files are copied, without data files. */
export function defineCopies(prepared: ExpandPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'define',
    title: 'define the tables at the new shard',
    deadlineMs: stalledMs,
    retry: failoverRetry,
    async run(context) {
      const move = moveOf(context, prepared);
      await announceMove(context, move);
      if (isPhysical(prepared)) {
        await besideOthers(context, sharingBeforeImage(prepared), () => rebuildForFiles(context, move));
        // No image may be taken while the files of the copies are discarded.
        await untilAlone(context);
      }
      const digests = await definitionDigests(context, move);
      await makeCopies(context, move, isPhysical(prepared) ? 'physical' : 'logical');
      const { database } = context.services.catalog;
      await database.write((sql) => setMoveStage(sql, move.job, 'dumped'), context.signal);
      return { digests };
    },
    async undo(context) {
      const move = moveOf(context, prepared);
      await dropCopies(context, move);
      const { database } = context.services.catalog;
      await database.write((sql) => setMoveStage(sql, move.job, 'failed'), context.signal);
    },
  };
}

async function definitionDigests(context: Context, move: Move): Promise<string[]> {
  const { source } = await shardsOf(context, move);
  return source.access.mysql(source.primary, context.signal, async (session) => {
    const digests: string[] = [];
    for (const table of move.tables)
      digests.push(await atTable(table, () => definitionDigest(session, table)));
    return digests;
  });
}

/**
 * DDL that began before the job can end between `define` and the position from which the binary log is followed.
 * @throws KlusterError moving_table_defined
 */
export async function requireSameDefinitions(context: Context, move: Move): Promise<void> {
  const before = context.outputOf(stepPaths.define, defined);
  if (before === null) return;
  const digests = await definitionDigests(context, move);
  const changed = move.tables.find((_, index) => digests[index] !== before.digests[index]);
  if (changed !== undefined)
    throw new KlusterError(
      'moving_table_defined',
      `${tableText(changed)} was changed by DDL during its copy`,
    );
}

/** Also deletes files that were not imported. */
export async function dropCopies(context: Context, move: Move): Promise<void> {
  const { target } = await shardsOf(context, move);
  const gone = [...move.tables.map(({ copy }) => copy), move.forward.position, placeholderOf(move)];
  await target.access.mysql(target.primary, context.signal, (session) => dropTables(session, gone));
  if (!isPhysical(move.prepared)) return;
  await awaitReplicas(context, target);
  await dropFiles(context, move, ['ibd', 'cfg']);
}

/** Rebuilds tables whose files another server could not import. */
async function rebuildForFiles(context: Context, move: Move): Promise<void> {
  const { source } = await shardsOf(context, move);
  const tables = await source.access.mysql(source.primary, context.signal, (session) =>
    withFormerColumns(session, move.tables),
  );
  for (const table of tables) {
    await context.note(
      `${tableText(table)} is rebuilt first, because it has dropped or added columns in its files`,
    );
    await source.access.mysql(source.primary, context.signal, (session) =>
      atTable(table, () => rebuildTable(session, table)),
    );
  }
  // The files come from a replica, which needs as long again.
  if (tables.length > 0) await awaitReplicas(context, source);
}

/** Creates the empty copies. Earlier ones are replaced. */
export async function makeCopies(context: Context, move: Move, way: Way['kind']): Promise<void> {
  const { source, target } = await shardsOf(context, move);
  await source.access.mysql(source.primary, context.signal, (session) =>
    target.access.mysql(target.primary, context.signal, async (there) => {
      const copies = move.tables.map(({ copy: to, ...from }) => ({ from, to }));
      for (const copy of copies) await atTable(copy.from, () => makeEmptyCopy(session, there, copy));
      // Only a trial: the copies get their foreign keys when they have all rows, which may be hours later.
      await linkCopies(session, there, copies);
      await unlinkTables(
        there,
        copies.map(({ to }) => to),
      );
      if (way === 'physical') for (const { to } of copies) await expectFiles(there, to);
    }),
  );
  if (way === 'physical') await prepareReceivers(context, move);
}

/** Afterwards every node of the new shard that replicates has the empty copies and the placeholder. Can be repeated. */
export async function prepareReceivers(context: Context, move: Move): Promise<void> {
  const { target } = await shardsOf(context, move);
  await target.access.mysql(target.primary, context.signal, (session) =>
    session.query(`CREATE TABLE IF NOT EXISTS ${quoteTable(placeholderOf(move))} (nothing int PRIMARY KEY)`),
  );
  await awaitReplicas(context, target);
}

/** Records the move for consoles, and ends earlier ways back of its tables. */
export async function announceMove(context: Context, move: Move): Promise<void> {
  await closeFormerWays(context, move.prepared);
  await recordTables(context, move);
}

export async function recordTables(
  context: Context,
  { job, source, target, tables, prepared }: Move,
): Promise<void> {
  const { database } = context.services.catalog;
  const way = isPhysical(prepared) ? 'physical' : 'logical';
  const record = { job, tables: tables.map(tableText), source, target, way } as const;
  await database.write((sql) => recordMove(sql, record), context.signal);
}

/**
 * Waits until the node has executed the transactions.
 * @throws KlusterError step_deadline
 */
export async function requireGtids(
  session: SqlSession,
  node: HostPort,
  gtids: string,
  seconds: number,
): Promise<void> {
  if (await waitForGtids(session, gtids, seconds)) return;
  throw new KlusterError('step_deadline', `${colonAddress(node)} is too far behind its primary`);
}

/** Deletes data files of the copies that the server does not use: unknown ones, or already imported ones. */
export async function dropFiles(
  context: Context,
  move: Move,
  kinds: readonly ('ibd' | 'cfg')[],
): Promise<void> {
  const { target } = await shardsOf(context, move);
  const files = move.tables.flatMap(({ copy }) => kinds.map((kind) => fileOf(copy, kind)));
  await Promise.all(
    target.nodes.filter(isInUse).map((node) =>
      onceAt(context, node, {
        kind: 'drop-table-files',
        request: { instanceId: node.instanceId, files },
      }),
    ),
  );
}

/** Path relative to a data directory. The names of copies need no encoding. */
export const fileOf = (
  { database, table }: { readonly database: string; readonly table: string },
  kind: 'ibd' | 'cfg',
): string => `${database}/${table}.${kind}`;

/** Identifies an operation of the job on the machine of the node. */
export const keyAt = ({ jobId }: Pick<Context, 'jobId'>, { instanceId }: NodePlace, kind: string): string =>
  `move-${String(jobId)}-${kind}-${instanceId}`;

/**
 * Runs an operation of an agent from the start, regardless of earlier attempts, and deletes its record at the
 * end.
 */
export async function onceAt(
  { services, signal, jobId }: Context,
  node: NodePlace,
  operation: Omit<Parameters<typeof runOperation>[1], 'key'>,
) {
  const agent = services.agents.of(node);
  const key = keyAt({ jobId }, node, operation.kind);
  await agent.removeOperation(key, { signal });
  const result = await runOperation(agent, { key, ...operation }, signal);
  await agent.removeOperation(key, { signal });
  return result;
}
