import Type from 'typebox';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import type { Finding } from '../../../core/findings.ts';
import { largeObjects, orLeaveOut } from '../../../core/left-out.ts';
import {
  firstUserOid,
  foreignObjectOwners,
  inUserSchema,
  isUserRelation,
  typedRows,
  userLargeObjects,
} from '../definitions/catalog-query.ts';
import { isUnprovenCheck } from '../definitions/check-kinds.ts';
import { ownRoutine } from '../definitions/routine-kinds.ts';
import { hiddenSettings } from '../definitions/settings.ts';
import { hasUnprovenNotNull } from '../definitions/table-shapes.ts';

/** Something that the cluster treats differently without saying so. The query returns the names of the objects concerned. */
interface Difference extends Omit<Finding, 'topic'> {
  readonly query: string;
}

const relations = (condition: string): string =>
  `SELECT c.oid::regclass FROM pg_class c WHERE ${isUserRelation('c')} AND ${condition}`;

const columns = (condition: string): string =>
  `SELECT format('%s.%I', c.oid::regclass, a.attname) FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
    WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND NOT a.attisdropped AND ${isUserRelation('c')} AND ${condition}`;

/** A search for words: it also finds them in comments, and misses statements that are put together. */
const usesUnsupported = (object: string, pattern: string, advice: string): Difference => ({
  severity: 'warning',
  object: `functions that use ${object}`,
  problem: 'The cluster does not support this for tables on shards. The words occur in',
  advice,
  query: `SELECT p.oid::regprocedure FROM pg_proc p WHERE p.prokind <> 'a' AND ${ownRoutine} AND p.prosrc ~* '${pattern}'`,
});

const nothing = 'Queries give the same results.';

const differences: readonly Difference[] = [
  {
    severity: 'error',
    object: largeObjects,
    problem: "The import's role lacks the privileges of their owners:",
    advice: `Grant it these roles. ${orLeaveOut(largeObjects)}`,
    query: foreignObjectOwners,
  },
  {
    severity: 'warning',
    object: largeObjects,
    problem:
      'They are copied only by the cut-over and the return, and the source cannot refuse writes to them. It has',
    advice:
      'Stop programs that change large objects without changing a table in the same transaction. Many objects need a longer --max-pause.',
    query: `SELECT count(*) FROM ${userLargeObjects} HAVING count(*) > 0`,
  },
  {
    severity: 'error',
    object: 'schemas',
    problem: 'The cluster keeps this name for itself:',
    advice: 'Rename the schema on the source.',
    query: "SELECT nspname FROM pg_namespace WHERE nspname = 'kluster'",
  },
  {
    severity: 'warning',
    object: 'subscriptions',
    problem: 'They are not copied:',
    advice: 'Let them catch up and disable them before the cut-over.',
    query:
      'SELECT subname FROM pg_subscription WHERE subdbid = (SELECT oid FROM pg_database WHERE datname = current_database())',
  },
  {
    severity: 'warning',
    object: 'tables of extensions',
    problem: 'They get only the rows that CREATE EXTENSION gives them:',
    advice: 'Copy the rows that you have added to them.',
    query: `SELECT c.oid::regclass FROM pg_class c JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e'
             WHERE c.relkind IN ('r', 'p')`,
  },
  {
    severity: 'warning',
    object: 'privileges on objects of PostgreSQL and of extensions',
    problem: 'Changes of them are not copied:',
    advice: 'Repeat these GRANT and REVOKE statements in the cluster if applications need them.',
    query: `SELECT (pg_identify_object(o.catalog, o.oid, 0)).identity
              FROM (SELECT 'pg_proc'::regclass, oid, pronamespace, proacl FROM pg_proc
                    UNION ALL SELECT 'pg_class'::regclass, oid, relnamespace, relacl FROM pg_class) AS o (catalog, oid, schema, acl)
              LEFT JOIN pg_init_privs i ON i.classoid = o.catalog AND i.objoid = o.oid AND i.objsubid = 0
             WHERE o.acl IS NOT NULL AND o.acl IS DISTINCT FROM i.initprivs
               AND (o.schema = 'pg_catalog'::regnamespace
                    OR EXISTS (SELECT FROM pg_depend WHERE classid = o.catalog AND objid = o.oid AND deptype = 'e'))`,
  },
  {
    severity: 'warning',
    object: 'default privileges on large objects',
    problem: 'They are not copied. These roles have some:',
    advice: 'Grant the privileges on new large objects in the cluster.',
    query: "SELECT defaclrole::regrole FROM pg_default_acl WHERE defaclobjtype = 'L'",
  },
  {
    severity: 'warning',
    object: 'security labels',
    problem: 'They are not copied. These objects have one:',
    advice: 'Check what their provider protects.',
    query: 'SELECT (pg_identify_object(classoid, objoid, objsubid)).identity FROM pg_seclabel',
  },
  {
    severity: 'warning',
    object: 'disabled foreign keys',
    problem: 'The cluster enforces them, although their triggers are disabled on the source:',
    advice: 'Drop them on the source if they should not hold.',
    query: `SELECT DISTINCT format('%I on %s', k.conname, k.conrelid::regclass) FROM pg_trigger t JOIN pg_constraint k ON k.oid = t.tgconstraint
             WHERE k.contype = 'f' AND t.tgenabled IN ('D', 'R')`,
  },
  {
    severity: 'warning',
    object: 'NOT NULL that is not valid',
    problem: 'These columns accept NULL in the cluster:',
    advice: 'Validate the constraints on the source.',
    query: columns(`a.attnotnull AND ${hasUnprovenNotNull}`),
  },
  {
    severity: 'warning',
    object: 'checks that depend on more than the row',
    problem: 'They are validated after the cut-over, and stay NOT VALID if old rows violate them then:',
    advice: 'They hold for all writes of applications in any case.',
    query: `SELECT format('%I on %s', k.conname, coalesce(nullif(k.conrelid, 0)::regclass::text, k.contypid::regtype::text)) FROM pg_constraint k
             WHERE k.contype = 'c' AND k.conislocal AND k.convalidated AND ${inUserSchema('k.connamespace')} AND ${isUnprovenCheck}`,
  },
  {
    severity: 'warning',
    object: 'settings of the server',
    problem: "Their values are not copied, because the import's role has its own ones and cannot see them:",
    advice: 'If other roles rely on them, set them on the source with ALTER DATABASE … SET.',
    query: hiddenSettings,
  },
  usesUnsupported(
    'MERGE with RETURNING or BY SOURCE',
    String.raw`\mmerge\s+into\M[^;]*\m(returning|by\s+source)\M`,
    'Use INSERT, UPDATE and DELETE in a WITH.',
  ),
  usesUnsupported('TABLESAMPLE', String.raw`\mtablesample\M`, 'Use a condition with random().'),
  usesUnsupported('WHERE CURRENT OF', String.raw`\mwhere\s+current\s+of\M`, 'Name the row by its key.'),
  usesUnsupported('system columns', String.raw`\m(ctid|xmin|xmax|cmin|cmax)\M`, 'Name rows by their keys.'),
  {
    severity: 'warning',
    object: 'materialized views',
    problem:
      'They are refreshed after the copy and after the cut-over, so they can have newer rows than on the source:',
    advice: 'Readers of a view without a unique index wait for its refresh.',
    query: relations("c.relkind = 'm' AND c.relispopulated"),
  },
  {
    severity: 'note',
    object: 'virtual columns',
    problem: 'They are stored in the cluster:',
    advice: nothing,
    query: columns("a.attgenerated = 'v'"),
  },
  {
    severity: 'note',
    object: 'table spaces and access methods',
    problem: 'The shards store these like all others:',
    advice: nothing,
    query: relations(
      `(c.reltablespace <> 0 OR c.relkind IN ('r', 'm') AND c.relam >= ${String(firstUserOid)})`,
    ),
  },
  {
    severity: 'note',
    object: 'storage parameters',
    problem: 'They mean nothing on shards, so these tables do not get theirs:',
    advice: nothing,
    query: relations("c.relkind = 'r' AND c.reloptions <> '{}'"),
  },
  {
    severity: 'note',
    object: 'inherited columns',
    problem:
      'To keep the order of their columns, these tables have the columns of their parents as their own too:',
    advice: 'DROP COLUMN of a parent then leaves the column in the child.',
    query: relations(`EXISTS (SELECT FROM pg_attribute own JOIN pg_attribute later USING (attrelid)
      WHERE attrelid = c.oid AND NOT c.relispartition AND own.attnum > 0 AND NOT own.attisdropped AND own.attinhcount = 0
        AND later.attnum > own.attnum AND NOT later.attisdropped AND later.attinhcount > 0)`),
  },
  {
    severity: 'note',
    object: 'hash indexes',
    problem: 'They become B-trees:',
    advice: nothing,
    query: relations("c.relkind = 'i' AND c.relam = (SELECT oid FROM pg_am WHERE amname = 'hash')"),
  },
];

const Named = Type.Object({ name: Type.String() });

export async function differenceFindings(source: SqlSession): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const { query, problem, ...rest } of differences) {
    const rows = await typedRows(
      source,
      Named,
      `SELECT name::text FROM (${query}) AS concerned (name) ORDER BY 1`,
    );
    if (rows.length === 0) continue;
    findings.push({
      ...rest,
      topic: 'definition',
      problem: `${problem} ${rows.map(({ name }) => name).join(', ')}.`,
    });
  }
  return findings;
}
