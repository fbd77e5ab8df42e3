import Type from 'typebox';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { commitLogTable } from '../../../../control/catalog/logs/cluster-logs.ts';
import { decidedToCommit } from '../../../../control/catalog/logs/commit-log.ts';
import { metadataDatabaseName } from '../../../../control/catalog/database/database.ts';
import { furthest, readDefinitions, readSequences } from '../../../../control/catalog/logs/definitions.ts';
import { withPastServer, type PastServer } from '../../agent/operations/past-server.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { parseBranchName } from '../../../../base/core/global-transaction.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../../base/engines/mysql/session/quote.ts';
import { requireFittingDefinitions } from './check-definitions.ts';
import { decidedThen, findCut, planCut } from './find-cut.ts';
import { LoggedWork } from './logged-work.ts';
import { checkMetadataLogs } from './plan-logs.ts';
import { readAround } from './read-around.ts';
import { CutShard, RestoredLogs } from '../../missions/restore/past-of-cluster.ts';
import {
  imagesInUse,
  readPastDrops,
  readPastMoves,
  readPastShards,
  readWasStandby,
} from '../../missions/restore/past-shards.ts';

/**
 * In µs; maximum difference between the clocks of two machines. Rows of a moment may contain values that
 * another clock created later.
 */
const clockDifferenceUs = 60_000_000;

/**
 * Replays logs after the restored time as far as they exist. They may be damaged or missing, which must not
 * prevent the restore. It stops before a deletion of the cluster, which drops the decisions.
 */
async function replayAhead(
  server: PastServer,
  {
    until,
    cluster,
    ...logs
  }: RestoredLogs & { readonly until: number; readonly cluster: { readonly name: string } },
  signal: AbortSignal,
): Promise<void> {
  const passOver = (error: unknown): void => {
    signal.throwIfAborted();
    // A storage that is away says nothing about its logs. The step is repeated.
    if (!(error instanceof KlusterError) || error.kind === 'vault_unreachable') throw error;
  };
  const statements = new LoggedWork(undefined, []);
  const wish = { until, withPlace: server.withPlace };
  await readAround({ ...logs, from: until }, wish, statements, signal).catch(passOver);
  const table = quoteIdentifier(commitLogTable(cluster.name));
  const drop = statements.work.find(({ text }) => text.startsWith('DROP TABLE') && text.includes(table));
  await server.replayUntil(drop === undefined ? until + clockDifferenceUs : drop.at - 1).catch(passOver);
}

/**
 * Reads the metadata of a cluster at a given time. They are restored on a temporary server that accepts no
 * other clients.
 */
export const readPast = defineOperation({
  name: 'read-past',
  request: Type.Object({
    /** The metadata server whose machine and accounts are used. */
    instanceId: Type.String(),
    ...RestoredLogs.properties,
    /** In µs since 1970. */
    until: Type.Integer(),
    cluster: Type.Object({ id: Type.Integer(), name: Type.String() }),
    /** Names of prepared branches. */
    branches: Type.Array(Type.String()),
    /** Shards of the backup. The logs of those in use must end so that no transaction is restored partially. */
    shards: Type.Array(CutShard),
  }),
  // Not the instance alone: a restore would wait for the end of a backup, or of its test.
  subject: ({ instanceId }) => `past of ${instanceId}`,
  run(context, request) {
    const { signal } = context;
    const { until, cluster, branches, shards } = request;
    return withPastServer(context, request, async (server) => {
      const { session, withPlace } = server;
      const metadata = await checkMetadataLogs(request, { until, withPlace }, signal);
      await session.query(`USE ${quoteIdentifier(metadataDatabaseName)}`);
      const named = branches.flatMap((name) => {
        const transaction = parseBranchName(name);
        return transaction === undefined ? [] : [{ name, transaction }];
      });
      const transactions = named.map(({ transaction }) => transaction);
      const decided = new Set(await decidedToCommit(session, cluster.name, transactions));
      const definitions = await readDefinitions(session, cluster.name, clusterId(cluster.id));
      const moves = await readPastMoves(session, cluster.id, definitions.log);
      const drops = await readPastDrops(session, cluster.id);
      const wasStandby = await readWasStandby(session, cluster.id);
      const used =
        shards.length === 0 ? [] : imagesInUse(shards, await readPastShards(session, cluster.id), moves);
      const planned = await planCut({ cluster: cluster.name, shards: used, until, withPlace }, signal);
      const decidedRecently = await decidedThen(session, planned);
      await replayAhead(server, request, signal);
      const later = await readSequences(session, clusterId(cluster.id));
      const found = await findCut(session, planned, decidedRecently, signal);
      const restored = { metadata: request, cluster, definitions, planned, ends: found.cut.ends };
      // A standby repeats the work of its primary cluster, in an order of its own.
      const unchecked = wasStandby ? [] : await requireFittingDefinitions(session, restored, signal);
      return {
        ...found,
        commits: named.filter(({ transaction }) => decided.has(transaction)).map(({ name }) => name),
        definitions: { ...definitions, sequences: furthest(definitions.sequences, later) },
        versions: planned.shards.map(({ version }) => version),
        used: used.map(({ shard }) => shard),
        moves,
        drops,
        wasStandby,
        doubts: [...[metadata, ...planned.shards].flatMap(({ doubt }) => doubt ?? []), ...unchecked],
      };
    });
  },
});
