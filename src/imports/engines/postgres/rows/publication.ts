import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../../core/errors/kluster-error.ts';
import { sleep, until } from '../../../../core/timing.ts';
import { chunks } from '../../../../core/worker-pool.ts';
import { quoteIdentifier, quoteText } from '../../../../engines/postgres/quote.ts';
import { textArray } from '../../../../engines/postgres/text-array.ts';
import { EngineSqlError } from '../../../../engines/sql-error.ts';
import { numberOf, textOf, textOrNull, type SqlSession } from '../../../../engines/sql.ts';
import { shownName, type Relation } from '../../../core/plan.ts';
import type { SourceTable, TableName } from '../../../core/source-table.ts';
import { endFormerSessions } from './former-sessions.ts';
import { dropSlot } from './slot.ts';
import { qualified, sourceFault } from './source-tables.ts';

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
const againMs = 400;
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

/** The first lock makes autovacuum give way, and stops no statement of the application. */
async function changeTable(
  session: SqlSession,
  { table, statements }: { readonly table: TableName; readonly statements: string },
  signal: AbortSignal,
): Promise<void> {
  await until(
    signal,
    patienceMs,
    `a moment in which nobody uses ${shownName(table)} on the source`,
    async () => {
      try {
        await session.query(`
        BEGIN; SET LOCAL lock_timeout = '5s'; LOCK TABLE ONLY ${qualified(table)} IN SHARE UPDATE EXCLUSIVE MODE;
        SET LOCAL lock_timeout = ${String(lockMs)}; ${statements}; COMMIT`);
        return true;
      } catch (error) {
        if (!(error instanceof EngineSqlError) || !/^(?:55P03|40P01)$/u.test(error.sqlState ?? ''))
          throw sourceFault(error, table);
        await session.query('ROLLBACK');
        await sleep(againMs, signal);
        return 'a transaction keeps it locked';
      }
    },
  );
}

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
  const comment = JSON.stringify({ formerIdentities });
  if (!Value.Equal(formerIdentities, all.get(name)))
    await session.query(`COMMENT ON PUBLICATION ${quoteIdentifier(name)} IS ${quoteText(comment)}`);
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
    await changeTable(session, { table, statements }, signal);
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

async function restoreIdentity(
  session: SqlSession,
  [oid, { kind, index }]: readonly [string, Identities[string]],
  signal: AbortSignal,
): Promise<void> {
  const [row] = await session.rows(
    `SELECT nspname, relname, (SELECT relname FROM pg_class WHERE oid = $2::oid) AS index
       FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
      WHERE pg_class.oid = $1::oid AND relreplident = 'f'`,
    [oid, index],
  );
  if (row === undefined) return;
  const indexName = textOrNull(row, 'index');
  // An identity whose index was dropped works like NOTHING.
  const other = indexName === null ? 'NOTHING' : `USING INDEX ${quoteIdentifier(indexName)}`;
  const table = { schema: textOf(row, 'nspname'), name: textOf(row, 'relname') };
  await changeTable(session, withIdentity(table, kind === 'd' ? 'DEFAULT' : other), signal);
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
  for (const entry of Object.entries(own))
    if (!others.some(([, identities]) => entry[0] in identities))
      await restoreIdentity(session, entry, signal);
  await session.query(`DROP PUBLICATION IF EXISTS ${quoteIdentifier(name)}`);
}
