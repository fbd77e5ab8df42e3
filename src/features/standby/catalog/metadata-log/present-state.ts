/** Reads what the metadata of a cluster have now. */
import { beginningOfLog, definedBy, passwordStatements } from '../../../backups/catalog/restored-log.ts';
import { definitionLogTable } from '../../../../control/catalog/logs/cluster-logs.ts';
import {
  readApplicationRoles,
  readIntents,
  readSequences,
} from '../../../../control/catalog/logs/definitions.ts';
import type { LoggedDefinition } from '../../../../base/core/definition-rows.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { quoteIdentifier } from '../../../../base/engines/mysql/session/quote.ts';
import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession } from '../../../../base/engines/sql.ts';
import type { MetadataChange, MetadataPosition } from '../../core/metadata-log.ts';
import { lastTokenIn } from '../../engines/mysql/definitions/last-token.ts';

export interface LoggedCluster {
  readonly id: ClusterId;
  readonly name: string;
  /** Of the compute nodes. */
  readonly superuser: string;
}

type Named = Pick<LoggedCluster, 'name'>;

const logOf = ({ name }: Named): string => quoteIdentifier(definitionLogTable(name));

/** In µs since 1970. */
export async function serverTime(session: SqlSession): Promise<number> {
  const [row = {}] = await session.rows('SELECT CAST(UNIX_TIMESTAMP(NOW(6)) * 1000000 AS UNSIGNED) AS now');
  return numberOf(row, 'now');
}

export const lastToken = (session: SqlSession, { name }: Named): Promise<string | null> =>
  lastTokenIn(session, definitionLogTable(name));

/** The transactions at the end of the log. */
export async function lastTokens(session: SqlSession, cluster: Named, count: number): Promise<string[]> {
  const rows = await session.rows(
    `SELECT CAST(txn_id AS CHAR) AS token FROM ${logOf(cluster)} WHERE txn_id <> 0
      GROUP BY txn_id ORDER BY MAX(id) DESC LIMIT ?`,
    [String(count)],
  );
  return rows.map((row) => textOf(row, 'token'));
}

/** Those of the transactions that the log has. */
export async function knownTokens(
  session: SqlSession,
  cluster: Named,
  tokens: readonly string[],
): Promise<string[]> {
  const rows = await session.rows(
    `SELECT DISTINCT CAST(txn_id AS CHAR) AS token FROM ${logOf(cluster)} WHERE txn_id IN (
       SELECT CAST(token AS UNSIGNED) FROM JSON_TABLE(?, '$[*]' COLUMNS (token VARCHAR(20) PATH '$')) AS given)`,
    [JSON.stringify(tokens)],
  );
  return rows.map((row) => textOf(row, 'token'));
}

/** The last entry of a transaction; null if the log does not have it. */
export async function entryOf(session: SqlSession, cluster: Named, token: string): Promise<number | null> {
  const [row] = await session.rows(
    `SELECT id FROM ${logOf(cluster)} WHERE txn_id = CAST(? AS UNSIGNED) ORDER BY id DESC LIMIT 1`,
    [token],
  );
  return row === undefined ? null : numberOf(row, 'id');
}

/** What comes before the log: the manager creates the application's role on each compute node itself. */
export async function entriesBeforeLog(
  session: SqlSession,
  cluster: LoggedCluster,
): Promise<LoggedDefinition[]> {
  const roles = await readApplicationRoles(session, cluster.id);
  const passwords = roles.flatMap(({ user, verifier }) => passwordStatements(user, verifier));
  return [...beginningOfLog(roles), ...passwords].map((source) => definedBy(cluster.superuser, source));
}

/** A split plans its move before the new shard has an id. */
const selectMoves = `
  SELECT move.id, move.when_ended,
         CAST(JSON_SET(COALESCE(JSON_EXTRACT(job.prepared, '$.move'), CAST(job.prepared AS JSON)),
                       '$.target', move.dest_shard) AS CHAR) AS plan
    FROM table_move_jobs AS move JOIN kluster_jobs AS job ON job.job_id = move.id
   WHERE job.job_type IN ('expand_cluster', 'move_back', 'split_shard')
     AND JSON_VALUE(job.prepared, '$.clusterId' RETURNING UNSIGNED) = ?`;

/** Null if the job does not move tables of this cluster, or was deleted long after its end. */
export async function planOfMove(
  session: SqlSession,
  cluster: ClusterId,
  job: number,
): Promise<string | null> {
  const [row] = await session.rows(`${selectMoves} AND move.id = ?`, [cluster, job]);
  return row === undefined ? null : textOf(row, 'plan');
}

/** The new shard of a split is in use from the switch on, which is before it loses its mark. */
async function readShards(
  session: SqlSession,
  cluster: Pick<LoggedCluster, 'id' | 'name'>,
): Promise<Pick<MetadataPosition, 'shards' | 'inUse'>> {
  const rows = await session.rows(
    `SELECT id, id NOT IN (SELECT shard_id FROM kluster_mirrors_only) OR EXISTS (
              SELECT 1 FROM table_move_jobs AS move JOIN kluster_jobs AS job ON job.job_id = move.id
                JOIN ${logOf(cluster)} AS entry
                  ON entry.txn_id = JSON_VALUE(job.prepared, '$.move.token' RETURNING UNSIGNED)
               WHERE move.dest_shard = shards.id AND job.phase <> 'ended') AS is_used
       FROM shards WHERE db_cluster_id = ? ORDER BY id`,
    [cluster.id],
  );
  const ids = (found: readonly SqlRow[]): number[] => found.map((row) => numberOf(row, 'id'));
  return { shards: ids(rows), inUse: ids(rows.filter((row) => numberOf(row, 'is_used') === 1)) };
}

/**
 * The GTIDs are read first, so the other members may be later. That is exact for a cluster without DDL at this time; otherwise the
 * changes in between come again.
 */
export async function presentPosition(
  session: SqlSession,
  cluster: Pick<LoggedCluster, 'id' | 'name'>,
): Promise<MetadataPosition & { readonly gtids: string; readonly entry: number }> {
  const gtids = await executedGtids(session);
  const [newest = {}] = await session.rows(`SELECT COALESCE(MAX(id), 0) AS id FROM ${logOf(cluster)}`);
  const token = await lastToken(session, cluster);
  return { gtids, entry: numberOf(newest, 'id'), token, ...(await readShards(session, cluster)) };
}

/** Changes that give a standby all but the DDL log. */
export async function presentState(session: SqlSession, cluster: ClusterId): Promise<MetadataChange[]> {
  const rows = await session.rows(
    `SELECT CAST(token AS CHAR) AS token, db_name, locks, settled FROM kluster_all_lockers
      WHERE cluster_id = ? AND defines`,
    [cluster],
  );
  const lockers = rows.map((row) => ({
    token: textOf(row, 'token'),
    database: textOf(row, 'db_name'),
    locks: textOf(row, 'locks'),
    settled: numberOf(row, 'settled'),
  }));
  const moves = await session.rows(
    `${selectMoves} AND (job.phase <> 'ended' OR move.id IN (
       SELECT job_id FROM cluster_scheduler_jobs WHERE job_type = 'end_way_back' AND status <> 'done'))`,
    [cluster],
  );
  return [
    { kind: 'reset', lockers: lockers.map(({ token }) => token) },
    ...lockers.map((locker) => ({ kind: 'locker', locker }) as const),
    ...(await readIntents(session, cluster)).map((intent) => ({ kind: 'intent', intent }) as const),
    ...(await readSequences(session, cluster)).map((sequence) => ({ kind: 'sequence', sequence }) as const),
    ...moves.map((row): MetadataChange => {
      const hasEnded = textOrNull(row, 'when_ended') !== null;
      return { kind: 'move', job: numberOf(row, 'id'), plan: textOf(row, 'plan'), hasEnded };
    }),
  ];
}
