import Type from 'typebox';
import { Check } from 'typebox/value';
import { clustersWithoutStamps } from '../../../control/catalog/logs/extension-versions.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import { isInUse } from '../../../base/core/model.ts';
import {
  addStamps,
  isStale,
  placeText,
  readIndexedTables,
  rebuildIndexes,
  type IndexedTable,
  type TablePlace,
} from '../../../base/engines/postgres/indexes.ts';
import { readShardedTables } from '../../../base/engines/postgres/sharded-tables.ts';
import { MovingTable } from '../../../control/catalog/moves/move-plan.ts';
import { defineMission } from '../../../control/jobs/mission.ts';
import { serial } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { raiseConnectionLimits } from '../../../control/missions/clusters/connection-limits.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { failoverRetry } from '../../../control/missions/nodes/instances.ts';
import { readShard } from '../../../control/missions/nodes/shard-now.ts';
import { mebibyte } from '../../../control/missions/resize-cluster/describe.ts';
import { answeringCompute } from '../../../control/queries/answering-compute.ts';
import { readTableUse } from '../../../base/engines/mysql/table-use.ts';
import { openWays, takenTables } from '../../../control/queries/tables/taken-tables.ts';
import { admitIndexJob, chooseIndexedTables, ChosenTables, indexParas } from './chosen-tables.ts';
import { givingWay, indexDeadlineMs } from './give-way.ts';

/** Free disk space, relative to the size of the table: for its copy with the new indexes, and for the binary log of the copy. */
const roomForCopy = 2.5;
/** The same for the index of the stamps, and for sorting it. */
const roomForStamps = 1;

const MovedTables = Type.Object({ tables: Type.Array(MovingTable) });

export const rebuildIndexesMission = defineMission<Services>()({
  jobType: 'rebuild_indexes',
  aliases: [],
  touches: 'named clusters',
  priority: 'background',
  summary:
    'Rebuild the indexes of an earlier version of Kluster or ICU; the manager starts this job by itself',
  paras: Type.Object(indexParas),
  prepared: ChosenTables,
  example: { cluster_id: '1' },
  doneText: 'OK',
  admit: admitIndexJob,
  prepare: (context, given) =>
    chooseIndexedTables(context, given, ({ flawed, lacksStamps }) => lacksStamps || flawed.some(isStale)),

  plan: (_, { cluster, tables }) =>
    serial('rebuild_indexes', `rebuild indexes of cluster ${String(cluster)}`, [
      {
        kind: 'step',
        key: 'rebuild',
        title: 'rebuild the indexes, one table after the other',
        deadlineMs: indexDeadlineMs,
        retry: failoverRetry,
        async run(context) {
          for (const table of tables) await rebuild(context, cluster, table);
          return null;
        },
      },
    ]),

  attachment: () => ({}),
});

async function rebuild(context: Context, cluster: number, table: TablePlace): Promise<void> {
  const name = placeText(table);
  context.work({ doing: `rebuilding the indexes of ${name}`, done: 0, total: 0 });
  await givingWay(context, { cluster, table }, async (session) => {
    const read = async (): Promise<IndexedTable | undefined> =>
      (await readIndexedTables(session, table.homeDatabase))?.find((one) => placeText(one) === name);
    // An earlier attempt may have done the work.
    const { flawed = [], lacksStamps = false } = (await read()) ?? {};
    const stale = flawed.filter(isStale).map((index) => index.name);
    const earlier = await context.services.catalog.database.read(clustersWithoutStamps, context.signal);
    const getsStamps = lacksStamps && !earlier.has(clusterId(cluster));
    if (stale.length === 0 && !getsStamps) return;
    const obstacle = await examineShards(
      context,
      cluster,
      table,
      stale.length > 0 ? roomForCopy : roomForStamps,
    );
    if (obstacle !== null) return context.note(`${name} stays as it is: ${obstacle}`);
    if (stale.length > 0) {
      await rebuildIndexes(session, table);
      if ((await read())?.flawed.some(isStale) === true)
        throw new KlusterError('indexes_not_rebuilt', `REINDEX has left the indexes of ${name} as they were`);
      await context.note(`rebuilt in ${name}: ${stale.join(', ')}`);
    }
    if (!getsStamps) return;
    // Earlier versions have sized the shards for one connection of each session.
    await raiseConnectionLimits(context, clusterId(cluster), false);
    await addStamps(session, table);
    await context.note(`${name} has got the stamps and indexes for row locks`);
  });
}

/**
 * @returns why the table must not be rewritten; null if it may
 * @throws KlusterError no_room_for_indexes
 */
async function examineShards(
  { services, signal }: Context,
  cluster: number,
  place: TablePlace,
  roomFactor: number,
): Promise<string | null> {
  const { catalog, agents } = services;
  const compute = await answeringCompute(services, clusterId(cluster), signal);
  const known = await readShardedTables(compute, signal, place.homeDatabase);
  const table = known.find((one) => placeText(one) === placeText(place));
  if (table === undefined) return 'it was dropped';
  for (const { job, clusterId: id, info } of await openWays(services, signal))
    if (
      id === cluster &&
      Check(MovedTables, info.move) &&
      info.move.tables.map(placeText).includes(placeText(place))
    )
      return `the move of job ${String(job)} can still be reversed`;
  const shards = await catalog.database.read(
    (sql) => catalog.shards.listFull(sql, clusterId(cluster)),
    signal,
  );
  for (const { id } of shards.filter((shard) => table.shard === 'all' || table.shard === shard.id)) {
    const shard = await readShard(services, id, signal);
    const obstacle = (await takenTables(services, shard, signal))(table);
    if (obstacle !== null) return obstacle;
    const uses = await shard.access.mysql(shard.primary, signal, readTableUse);
    const { bytes = 0 } =
      uses.find((use) => use.database === table.database && use.table === table.table) ?? {};
    const neededMb = Math.ceil((bytes * roomFactor) / mebibyte);
    for (const node of shard.nodes.filter(isInUse)) {
      const { disk } = await agents.of(node).instance(node.instanceId, { signal });
      const freeMb = disk?.availableMb ?? neededMb;
      if (freeMb < neededMb)
        throw new KlusterError(
          'no_room_for_indexes',
          `${placeText(place)} needs ${String(neededMb)} MiB on ${node.hostaddr}, where ${String(freeMb)} are free`,
        );
    }
  }
  return null;
}
