/** Replaces the beginning of a DDL log by a snapshot (`compute/src/definitions/log/ddl_compaction.h`). */
import { hasNote, proofNotes } from '../../../base/core/definition-snapshot.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import { textOf, firstRow, numberOf, type Sql } from '../database/sql.ts';
import { definitionLogTable } from './cluster-logs.ts';
import type { StoredSnapshot } from './definition-snapshots.ts';
import type { Sides } from '../pairs/sides.ts';
import type { Side } from '../../../base/core/pairs/side.ts';

interface NamedCluster {
  readonly id: ClusterId;
  readonly name: string;
}

/** A condition for the entries that a compaction has written. */
export const isCompacted = "(sql_storage_node LIKE 'snapshot %')";

/** Earlier extensions stop at a setting that they do not know, and show its name. */
const newerSetting = 'compacted_log_needs_newer_extension=1;';
const rowsAtOnce = 5000;
/** With so many later entries a snapshot does not wait for its age, because one transaction deletes them the next time. */
export const mostKeptEntries = 100_000;
/** In s; an entry gets its time before its commit. */
const commitSeconds = 60;

const logOf = ({ name }: NamedCluster): string => quoteIdentifier(definitionLogTable(name));

/**
 * The oldest snapshot, if its entry has this age. `replaced`: the number of entries up to that one; 0 within a former compaction.
 * It comes from the ids, because counting takes longer than a statement may in the logs that need a compaction most.
 */
export function agedSnapshot(sql: Sql, cluster: NamedCluster, seconds: number) {
  return firstRow(
    sql,
    `SELECT entry_id, items, extension_minor, postgres_major,
            IF(${isCompacted}, 0, entry_id + 1 - (SELECT MIN(id) FROM ${logOf(cluster)})) AS replaced
       FROM (SELECT entry_id, MAX(last_item) AS items, MAX(extension_minor) AS extension_minor, MAX(postgres_major) AS postgres_major
               FROM kluster_all_ddl_snapshots
              WHERE cluster_id = ? GROUP BY entry_id ORDER BY entry_id LIMIT 1) AS oldest
       JOIN ${logOf(cluster)} ON id = entry_id 
      WHERE TIMESTAMPDIFF(SECOND, when_logged, NOW()) > ? OR (SELECT MAX(id) FROM ${logOf(cluster)}) > entry_id + ?`,
    [cluster.id, seconds, mostKeptEntries],
    (row) => ({
      entry: numberOf(row, 'entry_id'),
      items: numberOf(row, 'items'),
      extensionMinor: numberOf(row, 'extension_minor'),
      postgresMajor: numberOf(row, 'postgres_major'),
      replaced: numberOf(row, 'replaced'),
    }),
  );
}

export async function deleteSnapshot(sql: Sql, cluster: ClusterId, entry: number): Promise<void> {
  await sql.execute('DELETE FROM kluster_all_ddl_snapshots WHERE cluster_id = ? AND entry_id = ?', [
    cluster,
    entry,
  ]);
}

type Replacement = Pick<StoredSnapshot, 'entry' | 'extensionMinor' | 'postgresMajor'>;

/**
 * Both sides compact their own logs. They find each other's place by the last transaction that both have, and either may have to
 * copy the whole log of the other one.
 */
function isPeerReady({ state, following, peer }: Side, snapshot: Replacement, loggedAt: number): boolean {
  return (
    [state, peer.state].every((one) => one === 'running') &&
    following?.isConsistent === true &&
    (following.appliedUntil ?? 0) / 1000 > loggedAt + commitSeconds &&
    (peer.extensionMinor ?? 0) >= snapshot.extensionMinor &&
    peer.postgres.length > 0 &&
    peer.postgres.every((version) => Number.parseInt(version, 10) >= snapshot.postgresMajor)
  );
}

/** The time of an entry in s, and the last transaction up to it. */
const entryAt = (sql: Sql, cluster: NamedCluster, entry: number) =>
  firstRow(
    sql,
    `SELECT UNIX_TIMESTAMP(when_logged) AS at, COALESCE((SELECT CAST(txn_id AS CHAR) FROM ${logOf(cluster)}
              WHERE id <= ? AND txn_id <> 0 ORDER BY id DESC LIMIT 1), '0') AS token FROM ${logOf(cluster)} WHERE id = ?`,
    [entry, entry],
    (row) => ({ loggedAt: numberOf(row, 'at'), token: textOf(row, 'token') }),
  );

/** Whether a pair, a job or a compute node may still need the entries up to the snapshot, or could not read their replacement. */
export async function isLogInUse(
  sql: Sql,
  sides: Sides,
  cluster: NamedCluster,
  snapshot: Replacement,
): Promise<boolean> {
  const [{ id }, { entry, extensionMinor }] = [cluster, snapshot];
  const [side, last] = [await sides.find(sql, id), await entryAt(sql, cluster, entry)];
  if (last === undefined || (side !== undefined && !isPeerReady(side, snapshot, last.loggedAt))) return true;
  const users = await sql.rows(
    `SELECT 1 FROM kluster_all_followed_moves WHERE cluster_id = ? AND NOT has_ended
     UNION SELECT 1 FROM kluster_jobs WHERE phase <> 'ended' AND (JSON_CONTAINS(locks, ?) OR JSON_CONTAINS(clusters, ?))
     UNION SELECT 1 FROM comp_nodes LEFT JOIN kluster_all_ddl_progress ON comp_id = id AND cluster_id = db_cluster_id
            WHERE db_cluster_id = ? AND status <> 'deleted' AND (op_id >= ? AND stopped_at = 0 AND difference IS NULL
              AND CAST(SUBSTRING_INDEX(extension_version, '.', -1) AS UNSIGNED) >= ?) IS NOT TRUE`,
    [id, `"cluster:${String(id)}"`, String(id), id, entry, extensionMinor],
    () => true,
  );
  return users.length > 0;
}

/** Work on the shards is undone if the log does not have its transaction. */
async function hasUnfinishedWork(sql: Sql, cluster: NamedCluster, entry: number): Promise<boolean> {
  const found = await sql.rows(
    `SELECT 1 FROM ${logOf(cluster)} JOIN (SELECT token FROM kluster_all_ddl_intents WHERE cluster_id = ?
       UNION SELECT token FROM kluster_all_lockers WHERE cluster_id = ?) AS unfinished ON token = txn_id WHERE id <= ? LIMIT 1`,
    [cluster.id, cluster.id, entry],
    () => true,
  );
  return found.length > 0;
}

/**
 * Without the proofs, which the trial has run: a restored cluster or a later version may differ for good reasons, and has no other
 * log to fall back on. Each entry is a transaction with a token, by which a standby continues its copy. The last one keeps that of the
 * replaced entries, which the peer has too.
 */
async function insertItems(
  sql: Sql,
  cluster: NamedCluster,
  snapshot: StoredSnapshot,
  { loggedAt, token }: { readonly loggedAt: number; readonly token: string },
): Promise<void> {
  const parts = snapshot.parts.map(({ database, items }) => ({
    database,
    items: items.filter((item) => !hasNote(item, proofNotes.plain)),
  }));
  const before = snapshot.entry - parts.flatMap(({ items }) => items).length;
  const compaction = Date.now();
  let done = 0;
  for (const { database, items } of parts) {
    const first = done + 1;
    const rows = items.map((item, index) => ({
      ...item,
      id: before + first + index,
      source: item.source.replace('TimeZone=', `${newerSetting}$&`),
      mark: ['snapshot', compaction, first + index, snapshot.postgresMajor, snapshot.extensionMinor].join(
        ' ',
      ),
    }));
    await sql.execute(
      `INSERT INTO ${logOf(cluster)} (id, objname, db_name, schema_name, user_name, role_name, search_path, optype, objtype,
                                      when_logged, sql_src, sql_storage_node, target_shard_id, initiator, txn_id)
       SELECT id, '', ?, '', owner, owner, '', 'others', 'others', FROM_UNIXTIME(?), text, mark, shard, 0,
              IF(id = ?, CAST(? AS UNSIGNED), UUID_SHORT())
         FROM JSON_TABLE(?, '$[*]' COLUMNS (id bigint PATH '$.id', shard int PATH '$.shard', mark varchar(64) PATH '$.mark',
                owner varchar(64) CHARSET utf8mb4 PATH '$.role', text longtext CHARSET utf8mb4 PATH '$.source')) AS item`,
      [database, loggedAt, snapshot.entry, token, JSON.stringify(rows)],
    );
    done += items.length;
  }
}

/** By ranges of ids: with LIMIT, each statement would pass all rows that its transaction has deleted before. */
async function deleteUpTo(sql: Sql, cluster: NamedCluster, entry: number): Promise<void> {
  const first = await firstRow(sql, `SELECT id FROM ${logOf(cluster)} ORDER BY id LIMIT 1`, [], (row) =>
    numberOf(row, 'id'),
  );
  for (let from = first ?? entry; from <= entry; from += rowsAtOnce)
    await sql.execute(`DELETE FROM ${logOf(cluster)} WHERE id BETWEEN ? AND ?`, [
      from,
      Math.min(entry, from + rowsAtOnce - 1),
    ]);
}

/**
 * In a transaction. The last item gets the id of the snapshot's entry, so that later entries and all positions stay valid.
 * @throws KlusterError cluster_has_definitions
 */
export async function replaceBeginning(
  sql: Sql,
  sides: Sides,
  cluster: NamedCluster,
  snapshot: StoredSnapshot,
): Promise<void> {
  const { entry } = snapshot;
  const needed = new KlusterError(
    'cluster_has_definitions',
    `the old entries in the DDL log of ${cluster.name} are still in use`,
  );
  const last = await entryAt(sql, cluster, entry);
  if (last === undefined || (await hasUnfinishedWork(sql, cluster, entry))) throw needed;
  await deleteUpTo(sql, cluster, entry);
  await insertItems(sql, cluster, snapshot, last);
  // A new compute node, a rebuild and a new pair now wait for the commit. The locks come last, so that failovers do not wait long.
  await sql.rows('SELECT 1 FROM db_clusters WHERE id = ? FOR UPDATE', [cluster.id], () => true);
  await sql.rows('SELECT status FROM comp_nodes WHERE db_cluster_id = ? FOR SHARE', [cluster.id], () => true);
  if (await isLogInUse(sql, sides, cluster, snapshot)) throw needed;
}

/** By its ids, so entries that were rolled back count too. */
export async function logLength(sql: Sql, cluster: NamedCluster): Promise<number> {
  const text = `SELECT COALESCE(MAX(id) - MIN(id), 0) AS length FROM ${logOf(cluster)}`;
  return (await firstRow(sql, text, [], (row) => numberOf(row, 'length'))) ?? 0;
}
