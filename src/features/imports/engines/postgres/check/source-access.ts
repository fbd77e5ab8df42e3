import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { someNames } from '../../../core/definitions.ts';
import type { Finding } from '../../../core/findings.ts';
import type { ImportPlan } from '../../../core/plan.ts';
import type { SourceAddress } from '../../../../../base/core/imports/source-address.ts';
import { typedRows } from '../definitions/catalog-query.ts';
import { withSource } from '../source-connection.ts';

const versions = { oldest: 13, newest: 18 };

/** The other queries depend on the version. */
export function versionFindings(version: number): readonly Finding[] {
  const major = Math.floor(version / 10_000);
  if (major >= versions.oldest && major <= versions.newest) return [];
  const problem = `It is PostgreSQL ${String(major)}, but an import reads only ${String(versions.oldest)} to ${String(versions.newest)}.`;
  const advice =
    major < versions.oldest ? 'Upgrade it first, or use pg_dump.' : 'Update Kluster, or use pg_dump.';
  return [{ severity: 'error', topic: 'setting', object: 'the source', problem, advice }];
}

const Server = Type.Object({
  role: Type.String(),
  database: Type.String(),
  isStandby: Type.Boolean(),
  isReadOnly: Type.Boolean(),
  walLevel: Type.String(),
  synchronous: Type.String(),
  freeSlots: Type.Integer(),
  freeSenders: Type.Integer(),
  prepared: Type.Integer(),
  lacking: Type.Array(Type.String()),
  encoding: Type.String(),
});
export type Server = Static<typeof Server>;

const server = `
  SELECT quote_ident(current_user) AS role, quote_ident(datname) AS database, pg_is_in_recovery() AS "isStandby",
         current_setting('default_transaction_read_only')::bool AS "isReadOnly", current_setting('wal_level') AS "walLevel",
         current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots) AS "freeSlots",
         current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication) AS "freeSenders",
         (SELECT count(*) FROM pg_prepared_xacts) AS prepared, current_setting('synchronous_standby_names') AS synchronous,
         ARRAY(SELECT needed FROM unnest('{CREATE,TEMPORARY}'::text[]) AS needed WHERE NOT has_database_privilege(d.oid, needed)) AS lacking,
         pg_encoding_to_char(encoding) AS encoding
    FROM pg_database d WHERE datname = current_database()`;

export async function readServer(source: SqlSession): Promise<Server> {
  const [row] = await typedRows(source, Server, server);
  if (row === undefined) throw new TypeError('the source does not list its own database');
  return row;
}

type Rule = readonly [
  applies: boolean,
  severity: Finding['severity'],
  object: string,
  problem: string,
  advice: string,
];

const restart = 'and restart the source';

const obstacleRules = (it: Server): readonly Rule[] => [
  [it.isStandby, 'error', 'the source', 'It is a standby server.', 'Name its primary in the URL.'],
  [
    it.isReadOnly && !it.isStandby,
    'error',
    'setting default_transaction_read_only',
    'It is on, but the import must create a publication.',
    `Run ALTER ROLE ${it.role} SET default_transaction_read_only = off.`,
  ],
  [
    it.walLevel !== 'logical',
    'error',
    'setting wal_level',
    `It is ${it.walLevel}, but the import needs logical.`,
    `Run ALTER SYSTEM SET wal_level = logical, ${restart}. A hosted service has a parameter for it, such as rds.logical_replication.`,
  ],
  [
    it.synchronous.includes('*'),
    'error',
    'setting synchronous_standby_names',
    'It has *, so the source would take the import for a synchronous standby: commits would wait for it instead of a real one.',
    'List the standbys by their names.',
  ],
  [
    it.freeSlots < 1,
    'error',
    'setting max_replication_slots',
    'No replication slot is free.',
    `Drop an unused slot, or raise the setting ${restart}.`,
  ],
  [
    it.freeSenders < 1,
    'error',
    'setting max_wal_senders',
    'No WAL sender is free.',
    `Raise the setting, ${restart}.`,
  ],
];

const differenceRules = (it: Server): readonly Rule[] => [
  [
    it.prepared > 0,
    'warning',
    'prepared transactions',
    `The source has ${String(it.prepared)}. The copy begins only when they have ended.`,
    'Commit or roll back the old ones in pg_prepared_xacts.',
  ],
  [
    it.encoding !== 'UTF8',
    'warning',
    'encoding',
    `It is ${it.encoding}, and UTF8 in the cluster. The way back stops at a character that the source cannot store.`,
    'Applications that rely on it must set client_encoding.',
  ],
];

export function settingFindings(it: Server): readonly Finding[] {
  const findings = [...obstacleRules(it), ...differenceRules(it)]
    .filter(([applies]) => applies)
    .map(([, severity, object, problem, advice]): Finding => ({
      severity,
      topic: 'setting',
      object,
      problem,
      advice,
    }));
  if (it.lacking.length === 0) return findings;
  const privileges = it.lacking.join(', ');
  const problem = `It lacks the privilege ${privileges} on the database, which the import needs for its publication and its own objects.`;
  const advice = `Run GRANT ${privileges} ON DATABASE ${it.database} TO ${it.role}.`;
  return [...findings, { severity: 'error', topic: 'right', object: `role ${it.role}`, problem, advice }];
}

/** Hosted services grant replication in their own ways, and a pooler does not pass it on. So only a login shows it. */
export async function replicationFindings(
  address: SourceAddress,
  it: Server,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  try {
    await withSource(address, signal, (session) => session.query('IDENTIFY_SYSTEM'), { replication: true });
    return [];
  } catch (error) {
    const isRefused = error instanceof KlusterError && error.kind === 'import_source_refused';
    // A server without free senders says that it is full, which `settingFindings` has reported.
    if (error instanceof KlusterError && !isRefused && it.freeSenders < 1) return [];
    if (!isRefused && !(error instanceof EngineSqlError && !error.connectionLost)) throw error;
    return [
      {
        severity: 'error',
        topic: 'right',
        object: `role ${it.role}`,
        problem: `It cannot open a connection for replication: ${error.message}.`,
        advice: `Run ALTER ROLE ${it.role} REPLICATION, or on Amazon RDS GRANT rds_replication TO ${it.role}. The URL must name the server itself, not a pooler.`,
      },
    ];
  }
}

const Lack = Type.Object({
  oid: Type.Integer(),
  name: Type.String(),
  lack: Type.Enum(['owner', 'schema', 'privileges', 'policies']),
  subject: Type.String(),
});
type Lack = Static<typeof Lack>;

/** An owner can have revoked his own privileges. */
const lacks = `
  SELECT c.oid::int8, c.oid::regclass::text AS name, lack, subject
    FROM json_array_elements_text($1) AS listed JOIN pg_class c ON c.oid = listed::oid,
         LATERAL (VALUES
           ('owner', c.relowner::regrole::text, NOT pg_has_role(c.relowner, 'USAGE')),
           ('schema', c.relnamespace::regnamespace::text, NOT has_schema_privilege(c.relnamespace, 'USAGE')),
           ('privileges', '', pg_has_role(c.relowner, 'USAGE') AND CASE c.relkind
              WHEN 'S' THEN NOT (has_sequence_privilege(c.oid, 'SELECT') AND has_sequence_privilege(c.oid, 'UPDATE'))
              ELSE (SELECT NOT bool_and(has_table_privilege(c.oid, needed))
                      FROM unnest('{SELECT,INSERT,UPDATE,DELETE,TRUNCATE,TRIGGER}'::text[]) AS needed) END),
           ('policies', '', pg_has_role(c.relowner, 'USAGE') AND row_security_active(c.oid))) AS lacks (lack, subject, applies)
   WHERE applies ORDER BY lack, subject, name`;

function lackText({ lack, subject }: Lack, names: string, role: string): Pick<Finding, 'problem' | 'advice'> {
  switch (lack) {
    case 'owner':
      return {
        problem: `It is not the owner of ${names}. Only an owner can publish a table, and close it for the cut-over.`,
        advice: `Run GRANT ${subject} TO ${role}, or import as ${subject}. The role must inherit the privileges. If a hosted service keeps this owner for itself, add --leave-out 'schema NAME' for its schemas.`,
      };
    case 'schema':
      return {
        problem: `It cannot use the schema ${subject}.`,
        advice: `Run GRANT USAGE ON SCHEMA ${subject} TO ${role}.`,
      };
    case 'privileges':
      return {
        problem: `It lacks privileges to read or write ${names}. The way back writes there.`,
        advice: `Run GRANT ALL ON … TO ${role} for each of them.`,
      };
    case 'policies':
      return {
        problem: `Row level security would hide rows of ${names} from it.`,
        advice: `Run ALTER ROLE ${role} BYPASSRLS, or ALTER TABLE … NO FORCE ROW LEVEL SECURITY.`,
      };
  }
}

/** Also returns the oids of what the role lacks something for. */
export async function rightFindings(
  source: SqlSession,
  { tables, partitionedTables, sequences }: Pick<ImportPlan, 'tables' | 'partitionedTables' | 'sequences'>,
  role: string,
): Promise<{ readonly findings: readonly Finding[]; readonly closed: ReadonlySet<number> }> {
  const oids = [...tables, ...partitionedTables, ...sequences].map(({ oid }) => oid);
  const rows = await typedRows(source, Lack, lacks, [JSON.stringify(oids)]);
  const groups = Map.groupBy(rows, ({ lack, subject }) => `${lack} ${subject}`);
  const findings = [...groups.values()].flatMap((group): readonly Finding[] => {
    const [first] = group;
    if (first === undefined) return [];
    const text = lackText(first, someNames(group.map(({ name }) => name)), role);
    return [{ severity: 'error', topic: 'right', object: `role ${role}`, ...text }];
  });
  return { findings, closed: new Set(rows.map(({ oid }) => oid)) };
}
