import type { TObject } from 'typebox';
import { storeSnapshot } from '../../../control/catalog/logs/definition-snapshots.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import { numberOf, textOf, type SqlSession } from '../../../base/engines/sql.ts';
import type { Catalog } from '../../../control/catalog/catalog.ts';
import type { Sql } from '../../../control/catalog/database/sql.ts';
import { definitionLogTable, initialDefinition } from '../../../control/catalog/logs/cluster-logs.ts';
import { metadataPurpose } from '../../../control/catalog/compute-access.ts';
import { clusterScope, type Credential } from '../../../control/catalog/trust/credentials.ts';
import { definitionsLock, lockDefinitions } from '../../../control/catalog/logs/definitions-lock.ts';
import { columnsOf, type ClusterDefinitions } from '../../../control/catalog/logs/definitions.ts';
import { DefinitionIntent, LoggedDefinition, SharedSequence } from '../../../base/core/definition-rows.ts';
import { withShardNumbers, type ShardNumbers } from '../core/shard-numbers.ts';
import { beginningOfLog, restoredLog } from './restored-log.ts';
import { chunks } from '../../../base/core/worker-pool.ts';

export interface AdoptingCluster {
  readonly id: ClusterId;
  readonly name: string;
  /** The restored cluster's shard for each shard number in the definitions. */
  readonly shards: ShardNumbers;
}

/** No compute node has this id: the restored definitions come from another cluster. */
const nobody = 0;
const shownNames = 5;
const rowsAtOnce = 200;
/** Far below max_allowed_packet. */
const charactersAtOnce = 1_000_000;

/**
 * Copies the definitions of another cluster to a cluster that has none, but already has the data. All its
 * compute nodes, including later ones, apply the definitions log, and accept clients only when all of it is
 * applied. Atomic, and can be repeated.
 *
 * Roles get their old passwords back. Only the application role of this cluster keeps its own, because
 * consoles show it.
 *
 * @returns the last log entry that a compute node needs (`awaitDefinitions`); 0: none
 * @throws KlusterError cluster_has_definitions
 */
export async function adoptDefinitions(
  { database, credentials }: Pick<Catalog, 'database' | 'credentials'>,
  cluster: AdoptingCluster,
  definitions: ClusterDefinitions,
  signal: AbortSignal,
): Promise<number> {
  const accounts = await credentials.read(clusterScope(cluster.id), signal);
  const account = (purpose: string): Credential => {
    const found = accounts.get(purpose);
    if (found === undefined)
      throw new KlusterError('metadata', `${cluster.name} has no ${purpose} account in the catalog`);
    return found;
  };
  const log = restoredLog(definitions, {
    shards: cluster.shards,
    superuser: account('compute_superuser').user,
    application: account('application'),
  });
  return database.define(async (session) => {
    // Prevents schema changes on all compute nodes until this session ends.
    await lockDefinitions(session, cluster.name, definitionsLock(account(metadataPurpose).password));
    await requireCurrentNodes(session, cluster);
    const adopted = await alreadyAdopted(session, cluster, log);
    if (adopted !== null) return adopted;
    await session.query('START TRANSACTION');
    await writeDefinitions(session, cluster, { ...definitions, log: [...log] });
    await adoptSnapshot(session, cluster, definitions);
    const [newest] = await session.rows(
      `SELECT COALESCE(MAX(id), 0) AS id FROM ${quoteIdentifier(definitionLogTable(cluster.name))}`,
    );
    await session.query('COMMIT');
    return newest === undefined ? 0 : numberOf(newest, 'id');
  }, signal);
}

/** The tables and databases whose adopted intents no compute node has undone or completed yet. */
export function adoptedIntents(sql: Sql, cluster: ClusterId): Promise<readonly string[]> {
  return sql.rows(
    `SELECT DISTINCT COALESCE(NULLIF(CONCAT_WS('.', intent.guard_database, intent.guard_table), ''), 'a database') AS place, shard.name
       FROM kluster_all_ddl_intents AS intent JOIN shards AS shard ON shard.id = intent.shard_id
      WHERE intent.cluster_id = ? AND intent.comp_id = ? LIMIT ${String(shownNames)}`,
    [cluster, nobody],
    (row) => `${textOf(row, 'place')} on ${textOf(row, 'name')}`,
  );
}

/** Compute nodes of version 1.0 would stop at the first entry. */
async function requireCurrentNodes(session: SqlSession, cluster: AdoptingCluster): Promise<void> {
  const older = await session.rows(
    `SELECT node.name FROM kluster_all_ddl_progress AS progress JOIN comp_nodes AS node ON node.id = progress.comp_id
      WHERE progress.cluster_id = ? AND progress.extension_version IS NULL`,
    [cluster.id],
  );
  if (older.length === 0) return;
  const names = older.map((row) => textOf(row, 'name')).join(', ');
  throw new KlusterError(
    'definitions_not_applied',
    `compute nodes of ${cluster.name} run an old version that cannot restore DDL; restart them: ${names}`,
  );
}

/** The last entry, if the log starts with the definitions to adopt; null for an empty log. */
async function alreadyAdopted(
  session: SqlSession,
  cluster: AdoptingCluster,
  log: readonly LoggedDefinition[],
): Promise<number | null> {
  const found = await session.rows(
    `SELECT id, txn_id, initiator, objtype, objname FROM ${quoteIdentifier(definitionLogTable(cluster.name))}
      WHERE sql_src <> ? ORDER BY id LIMIT ${String(log.length + 1)}`,
    [initialDefinition],
  );
  if (found.length === 0) return null;
  const same = log.every((entry, index) => {
    const row = found[index];
    return (
      row !== undefined && textOf(row, 'txn_id') === entry.txn_id && numberOf(row, 'initiator') === nobody
    );
  });
  const last = found[log.length - 1];
  if (same && last !== undefined) return numberOf(last, 'id');
  const names = found
    .slice(0, shownNames)
    .map((row) => `${textOf(row, 'objtype')} ${textOf(row, 'objname')}`);
  throw new KlusterError(
    'cluster_has_definitions',
    `${cluster.name} is not empty, it has: ${names.join(', ')}${found.length > shownNames ? ' …' : ''}`,
  );
}

async function writeDefinitions(
  session: SqlSession,
  { id, name, shards }: AdoptingCluster,
  { log, sequences, intents }: ClusterDefinitions,
): Promise<void> {
  await session.execute('DELETE FROM kluster_all_ddl_intents WHERE cluster_id = ?', [id]);
  await session.execute('DELETE FROM kluster_all_shared_sequences WHERE cluster_id = ?', [id]);
  await insert(
    session,
    { table: definitionLogTable(name), schema: LoggedDefinition, more: { initiator: nobody } },
    log,
  );
  const own = { cluster_id: id };
  await insert(
    session,
    { table: 'kluster_all_shared_sequences', schema: SharedSequence, more: own },
    sequences,
  );
  await insert(
    session,
    { table: 'kluster_all_ddl_intents', schema: DefinitionIntent, more: { ...own, comp_id: nobody } },
    // Shards outside of the restored definitions have nothing to undo.
    intents.flatMap((intent) => {
      const shard = shards.get(Number(intent.shard_id));
      return shard === undefined ? [] : [{ ...intent, shard_id: String(shard) }];
    }),
  );
}

/** After the log, whose entries have got other ids. */
async function adoptSnapshot(
  session: SqlSession,
  { id, name, shards }: AdoptingCluster,
  { snapshot, applicationRoles }: ClusterDefinitions,
): Promise<void> {
  if (snapshot === undefined) return;
  const [ids = {}] = await session.rows(
    `SELECT MIN(id) AS first, MAX(id) AS last FROM (
       SELECT id FROM ${quoteIdentifier(definitionLogTable(name))} WHERE sql_src <> ? ORDER BY id LIMIT ?) AS covered`,
    [initialDefinition, String(beginningOfLog(applicationRoles).length + snapshot.entry)],
  );
  const parts = snapshot.parts.map(({ database, items }) => ({
    database,
    items: items.map((item) => ({ ...item, source: withShardNumbers(item.source, shards) })),
  }));
  await storeSnapshot(
    session,
    id,
    { ...snapshot, parts, entry: numberOf(ids, 'last') },
    numberOf(ids, 'first') - 1,
  );
}

/** Inserts rows into a table. `more`: columns with the same value in all rows. */
async function insert(
  session: SqlSession,
  to: { readonly table: string; readonly schema: TObject; readonly more: Readonly<Record<string, number>> },
  rows: readonly Readonly<Record<string, string | null>>[],
): Promise<void> {
  const names = Object.keys(to.schema.properties);
  const shared = Object.keys(to.more).map(quoteIdentifier).join(', ');
  const holes = [...names, ...Object.keys(to.more)].map(() => '?').join(', ');
  const sql = `INSERT INTO ${quoteIdentifier(to.table)} (${columnsOf(to.schema)}, ${shared}) VALUES `;
  const values = rows.map((row) => [...names.map((name) => row[name] ?? null), ...Object.values(to.more)]);
  for (const some of chunks(values, rowsAtOnce)) {
    const length = some.flat().reduce<number>((sum, value) => sum + String(value).length, 0);
    for (const part of chunks(some, length > charactersAtOnce ? 1 : rowsAtOnce))
      await session.execute(sql + part.map(() => `(${holes})`).join(', '), part.flat());
  }
}
