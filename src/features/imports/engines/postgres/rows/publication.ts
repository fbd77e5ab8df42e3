import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { sleep, until } from '../../../../../base/core/timing.ts';
import { chunks } from '../../../../../base/core/worker-pool.ts';
import { contentions } from '../../../../../base/engines/faults.ts';
import { quoteIdentifier, quoteText } from '../../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import { numberOf, textOf, textOrNull, type SqlSession } from '../../../../../base/engines/sql.ts';
import { shownName, type Relation } from '../../../core/plan.ts';
import type { SourceTable, TableName } from '../../../core/source-table.ts';
import { endFormerSessions } from './former-sessions.ts';
import { dropSlot } from './slot.ts';
import { qualified, readSourceTables, sourceFault } from './source-tables.ts';

/**
 * The replica identities that tables had before the import, by their oids. They are the comment of the publication, so
 * the source alone knows what must be set back.
 */
const Comment = Type.Object({
  formerIdentities: Type.Record(
    Type.String(),
    Type.Object({ kind: Type.String(), index: Type.Union([Type.String(), Type.Null()]) }),
  ),
});
type Identities = Static<typeof Comment>['formerIdentities'];

/** In ms; the longest time for which the application's statements wait behind an attempt. */
const lockMs = 100;
/** The same for a new table. If its writers overlap, the lock comes only when an attempt outlasts one of their transactions. */
const longestLockMs = 3200;
/** The pause after an attempt is so many times as long as the attempt. */
const pauseFactor = 4;
const patienceMs = 120_000;
/** Each takes a place in the source's table of locks. */
const tablesAtOnce = 50;

/** Those of all imports from this database, by the names of their publications. */
async function recordedIdentities(session: SqlSession): Promise<ReadonlyMap<string, Identities>> {
  const rows = await session.rows(
    `SELECT pubname, obj_description(oid, 'pg_publication') AS comment FROM pg_publication
      WHERE starts_with(pubname, 'kluster_import_')`,
  );
  return new Map(
    rows.map((row) => {
      const comment = textOrNull(row, 'comment') ?? '';
      const isOurs = comment.startsWith('{"formerIdentities"');
      return [
        textOf(row, 'pubname'),
        isOurs ? Value.Parse(Comment, JSON.parse(comment)).formerIdentities : {},
      ];
    }),
  );
}

interface TableChange {
  readonly table: TableName;
  readonly statements: string;
  /** Up to this time, each attempt waits twice as long as the one before. */
  readonly longestMs?: number;
}

/**
 * The first lock makes autovacuum give way, and stops no statement of the application.
 * @returns false if the table is in use
 */
async function tryChange(
  session: SqlSession,
  { table, statements }: TableChange,
  waitMs = lockMs,
): Promise<boolean> {
  try {
    await session.query(`
      BEGIN; SET LOCAL lock_timeout = '5s'; LOCK TABLE ONLY ${qualified(table)} IN SHARE UPDATE EXCLUSIVE MODE;
      SET LOCAL lock_timeout = ${String(waitMs)}; ${statements}; COMMIT`);
    return true;
  } catch (error) {
    if (!(error instanceof EngineSqlError) || !contentions.has(error.sqlState))
      throw sourceFault(error, table);
    await session.query('ROLLBACK');
    return false;
  }
}

async function changeTable(session: SqlSession, change: TableChange, signal: AbortSignal): Promise<void> {
  const { table, longestMs = lockMs } = change;
  let waitMs = lockMs;
  await until(
    signal,
    patienceMs,
    `a moment in which nobody uses ${shownName(table)} on the source`,
    async () => {
      if (await tryChange(session, change, waitMs)) return true;
      await sleep(pauseFactor * waitMs, signal);
      waitMs = Math.min(2 * waitMs, longestMs);
      return 'a transaction keeps it locked';
    },
  );
}

const recordStatement = (name: string, formerIdentities: Identities): string =>
  `COMMENT ON PUBLICATION ${quoteIdentifier(name)} IS ${quoteText(JSON.stringify({ formerIdentities }))}`;

const withIdentity = (table: TableName, identity: string) => ({
  table,
  statements: `ALTER TABLE ONLY ${qualified(table)} REPLICA IDENTITY ${identity}`,
});

/** Gives each table a replica identity. Without one, the application could not update or delete its published rows. */
export async function identifyRows(
  session: SqlSession,
  publication: Publication,
  signal: AbortSignal,
): Promise<void> {
  const { name, tables } = publication;
  await refuseVirtualColumns(session, publication);
  const rows = await session.rows(
    `SELECT oid, relreplident::text AS kind,
            (SELECT indexrelid::text FROM pg_index WHERE indrelid = pg_class.oid AND indisreplident) AS index
       FROM pg_class WHERE oid = ANY ($1::oid[])`,
    [textArray(tables.map(({ oid }) => String(oid)))],
  );
  const present = new Map(rows.map((row) => [numberOf(row, 'oid'), row]));
  // Another import may have changed a table. The last one that ends sets it back.
  const formerIdentities: Identities = {};
  const all = await recordedIdentities(session);
  for (const recorded of all.values()) Object.assign(formerIdentities, recorded);
  const changed: SourceTable[] = [];
  for (const table of tables) {
    const row = present.get(table.oid);
    if (row === undefined) continue;
    const kind = textOf(row, 'kind');
    if (kind === 'f' || (table.key !== null && kind !== 'n')) continue;
    formerIdentities[String(table.oid)] = { kind, index: textOrNull(row, 'index') };
    changed.push(table);
  }
  if (!Value.Equal(formerIdentities, all.get(name)))
    await session.query(recordStatement(name, formerIdentities));
  for (const table of changed) await changeTable(session, withIdentity(table, 'FULL'), signal);
}

interface Publication {
  readonly name: string;
  readonly tables: readonly SourceTable[];
}

async function publishedOids(session: SqlSession, name: string): Promise<ReadonlySet<number>> {
  const rows = await session.rows(
    `SELECT prrelid FROM pg_publication_rel JOIN pg_publication ON pg_publication.oid = prpubid
      WHERE pubname = $1 AND pubinsert AND pubupdate AND pubdelete AND pubtruncate`,
    [name],
  );
  return new Set(rows.map((row) => numberOf(row, 'prrelid')));
}

/** PostgreSQL 18 refuses updates while a generated column of the replica identity is not published. */
async function refuseVirtualColumns(session: SqlSession, { tables }: Publication): Promise<void> {
  const [found] = await session.rows(
    `SELECT attrelid::regclass::text AS name FROM pg_attribute JOIN pg_class ON pg_class.oid = attrelid
      WHERE attgenerated = 'v' AND NOT attisdropped AND attrelid = ANY ($1::oid[])
        AND (relreplident IN ('f', 'n') OR attrelid = ANY ($2::oid[]))`,
    [tables, tables.filter(({ key }) => key === null)].map((some) =>
      textArray(some.map(({ oid }) => String(oid))),
    ),
  );
  if (found === undefined) return;
  throw new KlusterError(
    'import_rows_unreadable',
    `${textOf(found, 'name')} has a virtual generated column, so it needs a primary key as its replica identity`,
  );
}

/** Before the slot is made. Can be repeated. */
export async function publish(
  session: SqlSession,
  publication: Publication,
  signal: AbortSignal,
): Promise<void> {
  const { name, tables } = publication;
  if (!(await recordedIdentities(session)).has(name)) {
    const [server = {}] = await session.rows("SELECT current_setting('server_version_num') AS version");
    const options = numberOf(server, 'version') >= 180_000 ? 'WITH (publish_generated_columns = stored)' : '';
    await session.query(`CREATE PUBLICATION ${quoteIdentifier(name)} ${options}`);
  }
  await identifyRows(session, publication, signal);
  const published = await publishedOids(session, name);
  const missing = tables.filter(({ oid }) => !published.has(oid));
  for (const some of chunks(missing, tablesAtOnce)) {
    const names = some.map((table) => `ONLY ${qualified(table)}`).join(', ');
    await session.query(`ALTER PUBLICATION ${quoteIdentifier(name)} ADD TABLE ${names}`);
  }
}

/**
 * Adds tables while the slot exists. It does not deliver what an open transaction has written before, so the lock waits for
 * these: each later snapshot then sees all that is not delivered.
 */
export async function publishMore(
  session: SqlSession,
  { name, tables }: Publication,
  signal: AbortSignal,
): Promise<void> {
  const published = await publishedOids(session, name);
  await identifyRows(session, { name, tables }, signal);
  for (const table of tables.filter(({ oid }) => !published.has(oid))) {
    const statements = `LOCK TABLE ONLY ${qualified(table)} IN SHARE MODE;
      ALTER PUBLICATION ${quoteIdentifier(name)} ADD TABLE ONLY ${qualified(table)}`;
    await changeTable(session, { table, statements, longestMs: longestLockMs }, signal);
  }
}

/** @throws KlusterError import_source_changed */
export async function requirePublished(
  session: SqlSession,
  name: string,
  tables: readonly Relation[],
): Promise<void> {
  const published = await publishedOids(session, name);
  const missing = tables.find(({ oid }) => !published.has(oid));
  if (missing === undefined) return;
  throw new KlusterError(
    'import_source_changed',
    `the publication ${name} no longer has the changes of ${shownName(missing)}: the table or the publication was dropped or altered`,
  );
}

/** Null if the table is gone, or its identity is no longer FULL. */
async function restoration(
  session: SqlSession,
  [oid, { kind, index }]: readonly [string, Identities[string]],
): Promise<TableChange | null> {
  const [row] = await session.rows(
    `SELECT nspname, relname, (SELECT relname FROM pg_class WHERE oid = $2::oid) AS index
       FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
      WHERE pg_class.oid = $1::oid AND relreplident = 'f'`,
    [oid, index],
  );
  if (row === undefined) return null;
  const indexName = textOrNull(row, 'index');
  // An identity whose index was dropped works like NOTHING.
  const other = indexName === null ? 'NOTHING' : `USING INDEX ${quoteIdentifier(indexName)}`;
  const table = { schema: textOf(row, 'nspname'), name: textOf(row, 'relname') };
  return withIdentity(table, kind === 'd' ? 'DEFAULT' : other);
}

/** A table that has left the plan may have gone to an owner or a schema for which the import has no rights. */
async function alterableTables(
  session: SqlSession,
  oids: readonly number[],
): Promise<readonly SourceTable[]> {
  if (oids.length === 0) return [];
  const rows = await session.rows(
    `SELECT oid FROM pg_class
      WHERE oid = ANY ($1::oid[]) AND pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relnamespace, 'USAGE')`,
    [textArray(oids.map(String))],
  );
  return readSourceTables(
    session,
    rows.map((row) => ({ oid: numberOf(row, 'oid') })),
  );
}

/**
 * Takes back what the import no longer needs, because it can make updates fail: a published table needs a replica identity, and
 * FULL does not fit a publication with a column list. A table that is in use is left for the next call.
 */
export async function releaseTables(
  session: SqlSession,
  name: string,
  planned: readonly Relation[],
): Promise<void> {
  const needed = new Set(planned.map(({ oid }) => oid));
  const published = new Set(await publishedOids(session, name));
  const unplanned = [...published].filter((oid) => !needed.has(oid));
  for (const table of await alterableTables(session, unplanned)) {
    const statements = `ALTER PUBLICATION ${quoteIdentifier(name)} DROP TABLE ONLY ${qualified(table)}`;
    if (await tryChange(session, { table, statements })) published.delete(table.oid);
  }
  const recorded = await recordedIdentities(session);
  let own = recorded.get(name) ?? {};
  for (const table of await alterableTables(session, Object.keys(own).map(Number))) {
    const oid = String(table.oid);
    const { [oid]: former, ...rest } = own;
    const isShared = [...recorded].some(([other, identities]) => other !== name && oid in identities);
    const isFollowed = isShared || needed.has(table.oid) || published.has(table.oid);
    if (former === undefined || (isFollowed && (former.kind !== 'd' || table.key === null))) continue;
    const change = await restoration(session, [oid, former]);
    const statements = `${change?.statements ?? ''}; ${recordStatement(name, rest)}`;
    if (await tryChange(session, { table, statements })) own = rest;
  }
}

/** Drops the slot, and lets the publication publish nothing. It waits for no reader of a table. Can be repeated. */
export async function stopPublishing(session: SqlSession, name: string, signal: AbortSignal): Promise<void> {
  await endFormerSessions(session, name);
  await dropSlot(session, name, signal);
  if ((await recordedIdentities(session)).has(name))
    await session.query(`ALTER PUBLICATION ${quoteIdentifier(name)} SET (publish = '')`);
}

/** Drops the slot and the publication, and sets the replica identities back. Can be repeated. */
export async function removeFromSource(
  session: SqlSession,
  name: string,
  signal: AbortSignal,
): Promise<void> {
  await stopPublishing(session, name, signal);
  const recorded = await recordedIdentities(session);
  const own = recorded.get(name);
  if (own === undefined) return;
  const others = [...recorded].filter(([other]) => other !== name);
  for (const entry of Object.entries(own)) {
    if (others.some(([, identities]) => entry[0] in identities)) continue;
    const change = await restoration(session, entry);
    if (change !== null) await changeTable(session, change, signal);
  }
  await session.query(`DROP PUBLICATION IF EXISTS ${quoteIdentifier(name)}`);
}
