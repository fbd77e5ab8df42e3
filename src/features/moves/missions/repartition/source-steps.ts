import { tablesText } from '../../../../base/core/parameters/table-name.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { sleep, doubledDelayMs } from '../../../../base/core/timing.ts';
import { holdingDefinitions } from '../../../../base/engines/postgres/mirrored-tables.ts';
import { readTableShape } from '../../../../base/engines/postgres/table-shape.ts';
import {
  closedTables,
  closeForWriting,
  fenceOf,
  markUnfinished,
  openForWriting,
  unmarkUnfinished,
  type ClosedTable,
} from '../../../../base/engines/mysql/write-fence.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import type { RepartitionPrepared, TableName } from './prepared.ts';
import { onSide, servingComps } from '../../../../control/missions/clusters/database-session.ts';

const deadlineMs = 7_200_000;
const busyMs = 3_600_000;
const pauses = { firstDelayMs: 500, maximumDelayMs: 30_000 };

/** From now on the old tables refuse writes with an error that names the new tables. */
export function closeSource(prepared: RepartitionPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'close_source',
    title: 'close the old tables for writes',
    deadlineMs,
    async run(context) {
      await closeWhenFree(context, prepared, () => openSource(context, prepared));
      return null;
    },
    undo: (context) => openSource(context, prepared),
  };
}

/** Closes the partitions that were added since `closeSource`. The others stay closed, because their last changes are copied. */
export function closeAddedParts(context: Context, prepared: RepartitionPrepared): Promise<void> {
  return closeWhenFree(context, prepared, () => Promise.resolve());
}

/** @throws KlusterError copied_table_busy */
async function closeWhenFree(
  context: Context,
  prepared: RepartitionPrepared,
  beforeWait: () => Promise<void>,
): Promise<void> {
  const deadline = performance.now() + busyMs;
  for (let attempts = 1; ; attempts += 1) {
    const busy = await closeOnce(context, prepared);
    if (busy === null) return;
    await beforeWait();
    if (performance.now() > deadline) throw new KlusterError('copied_table_busy', busy);
    await context.note(`the old tables are still in use: ${busy}`);
    await sleep(doubledDelayMs(pauses, attempts), context.signal);
  }
}

/** The partitions of these tables that the job has not closed, as `database.table` in MySQL. */
export async function openParts(
  context: Context,
  job: number,
  side: RepartitionPrepared['from'],
  tables: readonly TableName[],
): Promise<readonly string[]> {
  const { services, signal } = context;
  const open = new Set<string>();
  await onSide(services, side, signal, async (session) => {
    for (const name of tables)
      for (const { database, table } of (await readTableShape(session, name))?.parts ?? [])
        open.add(`${database}.${table}`);
  });
  for (const now of await shardsOf(context, side.cluster)) {
    const here = await now.access.mysql(now.primary, signal, (session) =>
      closedTables(session, fenceOf(job)),
    );
    for (const { database, table } of here) open.delete(`${database}.${table}`);
  }
  return [...open];
}

/** All shards of a cluster with their primaries. */
export async function shardsOf({ services, signal }: Context, cluster: number): Promise<readonly ShardNow[]> {
  const { database, shards } = services.catalog;
  const all = await database.read((sql) => shards.listFull(sql, clusterId(cluster)), signal);
  return Promise.all(all.map(({ id }) => readShard(services, id, signal)));
}

/**
 * Closes the tables for writes. The definitions are locked, so that nobody adds a partition meanwhile.
 * @returns which session prevents this; null when all tables are closed
 */
async function closeOnce(context: Context, prepared: RepartitionPrepared): Promise<string | null> {
  const { services, signal, jobId } = context;
  const { from, to, tables } = prepared;
  const [comp] = await servingComps(services, from, signal);
  if (comp === undefined) throw new TypeError('a cluster without compute nodes');
  const { compute_superuser: account } = await readClusterAccounts(services, clusterId(from.cluster), signal);
  return holdingDefinitions({ hostaddr: comp.hostaddr, port: comp.port, ...account }, signal, async () => {
    const parts = await onSide(services, from, signal, async (session) => {
      const found: (ClosedTable & { readonly shard: number | 'all' })[] = [];
      for (const table of tables) {
        const place = tablesText({ database: to.database, schema: table.to.schema, table: table.to.name });
        const message = `this table is closed: its rows are now in cluster ${String(to.cluster)}, in ${place}`;
        const shape = await readTableShape(session, table.from);
        for (const part of shape?.parts ?? [])
          found.push({ database: part.database, table: part.table, shard: part.shard, message });
      }
      return found;
    });
    for (const now of await shardsOf(context, prepared.from.cluster)) {
      const here = parts.filter(({ shard }) => shard === 'all' || shard === now.shard.id);
      if (here.length === 0) continue;
      const busy = await now.access.mysql(now.primary, signal, async (session) => {
        await markUnfinished(session, jobId);
        return closeForWriting(session, here, fenceOf(jobId));
      });
      context.faultPoint('shard_closed');
      if (busy !== null) return `${now.shard.name}: ${busy}`;
    }
    return null;
  });
}

async function openSource(context: Context, prepared: RepartitionPrepared): Promise<void> {
  const { signal, jobId } = context;
  for (const now of await shardsOf(context, prepared.from.cluster))
    await now.access.mysql(now.primary, signal, (session) => openForWriting(session, fenceOf(jobId)));
  await unmarkSource(context, prepared.from.cluster);
}

export async function unmarkSource(context: Context, cluster: number): Promise<void> {
  const { signal, jobId } = context;
  for (const now of await shardsOf(context, cluster))
    await now.access.mysql(now.primary, signal, (session) => unmarkUnfinished(session, jobId));
}
