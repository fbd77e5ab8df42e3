import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';

/**
 * Triggers and rules have done their work in the cluster, and must not do it again in the old database. Only a superuser
 * can skip them for one session, so they are disabled while the old database refuses other writes. The table `undo` has the
 * statements that set them back.
 */

const enabling = (state: string): string => `CASE ${state} WHEN 'A' THEN 'ENABLE ALWAYS' ELSE 'ENABLE' END`;

/**
 * Row triggers of a partitioned table run as copies on its partitions. Before PostgreSQL 15 these count as internal, and
 * only a superuser could disable them, so the trigger is dropped instead. Statement triggers of a partitioned table fire for
 * the actions of foreign keys.
 */
const selectChanges = `
  WITH RECURSIVE written (tab) AS (
    SELECT unnest($1::oid[]) UNION SELECT relid FROM unnest($1::oid[]) AS tab, pg_partition_ancestors(tab)
  ), family (root, member) AS (
    SELECT oid, oid FROM pg_trigger
     WHERE tgrelid IN (TABLE written) AND NOT tgisinternal AND tgparentid = 0 AND tgname !~ '^kluster_import_'
     UNION ALL SELECT root, oid FROM family JOIN pg_trigger ON tgparentid = member
  ), firing AS (
    SELECT root, tgrelid, tgname, tgenabled,
           bool_or(tgisinternal) OVER (PARTITION BY root) AND current_setting('is_superuser') = 'off' AS is_dropped
      FROM family JOIN pg_trigger ON pg_trigger.oid = member JOIN pg_class ON pg_class.oid = tgrelid
     WHERE tgenabled IN ('O', 'A') AND (relkind = 'r' OR tgtype & 1 = 0)
  )
  SELECT tgrelid AS tab, format('ALTER TABLE ONLY %s DISABLE TRIGGER %I', tgrelid::regclass, tgname) AS change,
         format('ALTER TABLE ONLY %s %s TRIGGER %I', tgrelid::regclass, ${enabling('tgenabled')}, tgname) AS undo
    FROM firing WHERE NOT is_dropped
   UNION ALL
  SELECT tgrelid, format('DROP TRIGGER %I ON %s', tgname, tgrelid::regclass),
         format('%s; COMMENT ON TRIGGER %I ON %s IS %L', pg_get_triggerdef(oid), tgname, tgrelid::regclass,
                obj_description(oid, 'pg_trigger'))
    FROM pg_trigger WHERE oid IN (SELECT root FROM firing WHERE is_dropped)
   UNION ALL
  SELECT ev_class, format('ALTER TABLE ONLY %s DISABLE RULE %I', ev_class::regclass, rulename),
         format('ALTER TABLE ONLY %s %s RULE %I', ev_class::regclass, ${enabling('ev_enabled')}, rulename)
    FROM pg_rewrite WHERE ev_class IN (TABLE written) AND ev_enabled IN ('O', 'A')`;

/** The session must be in a transaction. @param schema quoted */
export async function silenceTriggers(
  source: SqlSession,
  schema: string,
  tables: readonly number[],
): Promise<void> {
  const rows = await source.rows(selectChanges, [`{${tables.join(',')}}`]);
  await source.execute(
    `INSERT INTO ${schema}.undo (tab, statement) SELECT * FROM unnest($1::oid[], $2::text[])`,
    ['tab', 'undo'].map((column) => textArray(rows.map((row) => textOf(row, column)))),
  );
  for (const row of rows) await source.query(textOf(row, 'change'));
}

/** Except the tables that the writer alters in its rounds (hidden-rows.ts). */
export async function lockSilenced(source: SqlSession, schema: string): Promise<void> {
  const rows = await source.query(
    `SELECT oid::regclass::text AS name FROM pg_class
      WHERE oid IN (SELECT tab FROM ${schema}.undo) AND NOT row_security_active(oid) ORDER BY oid`,
  );
  const names = rows.map((row) => `ONLY ${textOf(row, 'name')}`);
  if (names.length > 0) await source.query(`LOCK TABLE ${names.join(', ')} IN SHARE UPDATE EXCLUSIVE MODE`);
}

/** In one round trip, because applications wait. */
export async function restoreTriggers(source: SqlSession, schema: string): Promise<void> {
  const rows = await source.query(
    `WITH undone AS (DELETE FROM ${schema}.undo RETURNING *)
     SELECT statement FROM undone JOIN pg_class ON pg_class.oid = tab ORDER BY number`,
  );
  if (rows.length > 0) await source.query(rows.map((row) => textOf(row, 'statement')).join(';\n'));
}
