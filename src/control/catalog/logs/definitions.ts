import Type, { type Static, type TObject } from 'typebox';
import Value from 'typebox/value';
import { DefinitionIntent, LoggedDefinition, SharedSequence } from '../../../base/core/definition-rows.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import { scramVerifier } from '../../../base/engines/postgres/scram.ts';
import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession } from '../../../base/engines/sql.ts';
import { definitionLogTable } from './cluster-logs.ts';
import { readSnapshot, StoredSnapshot } from './definition-snapshots.ts';

/** All definitions of a cluster in the metadata database. */
export const ClusterDefinitions = Type.Object({
  /** Roles for applications. The manager creates them on each compute node, so they are not in the log. */
  applicationRoles: Type.Array(Type.Object({ user: Type.String(), verifier: Type.String() })),
  log: Type.Array(LoggedDefinition),
  sequences: Type.Array(SharedSequence),
  intents: Type.Array(DefinitionIntent),
  /** Its `entry` counts the entries of `log`. */
  snapshot: Type.Optional(StoredSnapshot),
});
export type ClusterDefinitions = Static<typeof ClusterDefinitions>;

const pageRows = 1000;

/**
 * Reads the definitions of a cluster from a current or a restored metadata database. Nobody may change
 * definitions meanwhile.
 */
export async function readDefinitions(
  session: SqlSession,
  clusterName: string,
  id: ClusterId,
): Promise<ClusterDefinitions> {
  const log = await readEntries(session, definitionLogTable(clusterName), { after: 0 });
  const snapshot = await readSnapshot(session, id);
  const covered = log.findIndex((logged) => logged.id === snapshot?.entry) + 1;
  return {
    applicationRoles: await readApplicationRoles(session, id),
    log: log.map(({ entry }) => entry),
    ...(snapshot !== undefined && covered > 0 && { snapshot: { ...snapshot, entry: covered } }),
    sequences: await readSequences(session, id),
    intents: await readIntents(session, id),
  };
}

export async function readApplicationRoles(
  session: SqlSession,
  id: ClusterId,
): Promise<ClusterDefinitions['applicationRoles']> {
  // With XPanel, the application's role is in `extra_props`: see `hidePasswords` of ../xpanel.ts.
  const rows = await session.rows(
    `SELECT COALESCE(JSON_VALUE(extra_props, '$.application'), user_name) AS user_name, passwd,
            JSON_VALUE(extra_props, '$.verifier') AS verifier
       FROM comp_nodes WHERE db_cluster_id = ?`,
    [id],
  );
  const roles = new Map(rows.map((row) => [textOf(row, 'user_name'), row]));
  return [...roles].map(([user, row]) => ({
    user,
    verifier: textOrNull(row, 'verifier') ?? scramVerifier(textOf(row, 'passwd')),
  }));
}

export function readIntents(session: SqlSession, id: ClusterId): Promise<DefinitionIntent[]> {
  return readRows(session, { schema: DefinitionIntent, table: 'ddl_intents', id });
}

/**
 * Reads the positions of a cluster's sequences. If they are newer than the restored rows, some values are
 * skipped. If they are older, some values are used twice. Because clocks of servers differ, a restore also
 * reads the positions of a slightly later time (`furthest`).
 */
export function readSequences(session: SqlSession, id: ClusterId): Promise<SharedSequence[]> {
  return readRows(session, { schema: SharedSequence, table: 'shared_sequences', id });
}

/**
 * Combines two readings so that no value is used twice. The later position is not always the higher one,
 * because a sequence may have been restarted. Descending sequences keep the first reading.
 */
export function furthest(
  sequences: readonly SharedSequence[],
  later: readonly SharedSequence[],
): SharedSequence[] {
  const found = new Map(sequences.map((sequence) => [sequence.id, sequence]));
  for (const sequence of later) {
    const former = found.get(sequence.id);
    if (former === undefined || isFurther(sequence, former)) found.set(sequence.id, sequence);
  }
  return [...found.values()];
}

function isFurther(sequence: SharedSequence, former: SharedSequence): boolean {
  const [value, before] = [BigInt(sequence.next_value), BigInt(former.next_value)];
  return value === before ? sequence.exhausted > former.exhausted : value > before;
}

export interface NumberedDefinition {
  readonly id: number;
  readonly entry: LoggedDefinition;
}

interface EntryRange {
  readonly after: number;
  readonly upTo?: number;
}

/** Entries of a definitions log, in its order. */
export async function* loggedEntries(
  session: SqlSession,
  table: string,
  { after, upTo = Number.MAX_SAFE_INTEGER }: EntryRange,
): AsyncGenerator<NumberedDefinition> {
  for (let last = after; ;) {
    const rows = await session.rows(
      `SELECT id, ${columnsOf(LoggedDefinition)} FROM ${quoteIdentifier(table)} WHERE id > ? AND id <= ?
        ORDER BY id LIMIT ${String(pageRows)}`,
      [last, upTo],
    );
    for (const row of rows) {
      last = numberOf(row, 'id');
      yield { id: last, entry: parseRow(LoggedDefinition, row) };
    }
    if (rows.length < pageRows) return;
  }
}

export async function readEntries(
  session: SqlSession,
  table: string,
  range: EntryRange,
): Promise<NumberedDefinition[]> {
  const found: NumberedDefinition[] = [];
  for await (const entry of loggedEntries(session, table, range)) found.push(entry);
  return found;
}

/**
 * Reads the rows of one cluster from a shared table. Before migration 0010, compute nodes created this table
 * under a shorter name.
 */
async function readRows<Schema extends TObject>(
  session: SqlSession,
  from: { readonly schema: Schema; readonly table: string; readonly id: ClusterId },
): Promise<Static<Schema>[]> {
  const [found] = await session.rows(
    `SELECT TABLE_NAME AS name FROM information_schema.TABLES
      WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME IN (?, ?) ORDER BY TABLE_NAME LIMIT 1`,
    [`kluster_all_${from.table}`, `kluster_${from.table}`],
  );
  if (found === undefined) return [];
  const rows = await session.rows(
    `SELECT ${columnsOf(from.schema)} FROM ${quoteIdentifier(textOf(found, 'name'))} WHERE cluster_id = ? ORDER BY id`,
    [from.id],
  );
  return rows.map((row) => parseRow(from.schema, row));
}

export const columnsOf = (schema: TObject): string =>
  Object.keys(schema.properties).map(quoteIdentifier).join(', ');

function parseRow<Schema extends TObject>(schema: Schema, row: SqlRow): Static<Schema> {
  const cells = Object.keys(schema.properties).map((name) => [name, textOrNull(row, name)]);
  return Value.Parse(schema, Object.fromEntries(cells));
}
