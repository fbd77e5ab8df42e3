import Type, { type Static } from 'typebox';
import { splitOutsideQuotes } from '../../../../../base/core/parameters/sql-name.ts';
import { quoteIdentifier, quoteText } from '../../../../../base/engines/postgres/quote.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import type { Definition } from '../../../core/definitions.ts';
import { typedRows } from './catalog-query.ts';

const Setting = Type.Object({
  /** Null: all roles. */
  role: Type.Union([Type.String(), Type.Null()]),
  /** Otherwise it holds in all databases. */
  isForDatabase: Type.Boolean(),
  name: Type.String(),
  value: Type.String(),
});
export type Setting = Static<typeof Setting>;

/**
 * Settings of the server that change what statements mean, with the values that are the same as in a new database of a
 * cluster. Other values become settings of the database.
 */
const meaningful: Readonly<Record<string, RegExp>> = {
  TimeZone: /^(?:Etc\/)?(?:UTC|GMT)$/iu,
  DateStyle: /^ISO, MDY$/u,
  IntervalStyle: /^postgres$/u,
  search_path: /^"\$user", ?public$/u,
  default_text_search_config: /^(?:pg_catalog\.)?english$/u,
  default_transaction_isolation: /^read committed$/u,
  standard_conforming_strings: /^on$/u,
  transform_null_equals: /^off$/u,
  bytea_output: /^hex$/u,
  lc_monetary: /^(?:C|POSIX|en_US)\b/u,
};

const stored = `
  SELECT pg_get_userbyid(nullif(setrole, 0)) AS role, setdatabase <> 0 OR setrole = 0 AS "isForDatabase",
         split_part(item, '=', 1) AS name, substr(item, strpos(item, '=') + 1) AS value
    FROM pg_db_role_setting, unnest(setconfig) AS item
   WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database())) ORDER BY setdatabase, 1, 3`;

/** reset_val is what this session got at its login. That is the value of the server unless a stored setting replaces it. */
const ofServer = `
  SELECT NULL AS role, true AS "isForDatabase", name, reset_val AS value FROM pg_settings
   WHERE name IN (SELECT json_array_elements_text($1))
     AND NOT EXISTS (SELECT FROM (${stored}) AS own WHERE own.name = pg_settings.name AND coalesce(own.role = session_user, true))
   ORDER BY name`;

export const readStoredSettings = (session: SqlSession): Promise<readonly Setting[]> =>
  typedRows(session, Setting, stored);

/** A query for the settings whose value of the server is unknown, because the import's role has its own. */
export const hiddenSettings = `
  SELECT name FROM (${stored}) AS own WHERE name IN (${Object.keys(meaningful).map(quoteText).join(', ')})
   GROUP BY name HAVING bool_or(role = session_user) AND NOT bool_or(role IS NULL)`;

export async function readSettings(source: SqlSession): Promise<readonly Setting[]> {
  const server = await typedRows(source, Setting, ofServer, [JSON.stringify(Object.keys(meaningful))]);
  return [
    ...server.filter(({ name, value }) => meaningful[name]?.test(value) === false),
    ...(await readStoredSettings(source)),
  ];
}

/** They name files of the source, or would keep sessions of the cluster from working. */
const uncopied =
  /^(?:kluster\.|session_replication_role$|session_authorization$|.*_preload_libraries$|dynamic_library_path$|.*_tablespaces?$|default_table_access_method$)/u;

/** SET takes the items of this list one by one. */
const valueText = ({ name, value }: Setting): string =>
  name === 'search_path'
    ? splitOutsideQuotes(value, ',')
        .map((item) => item.trim())
        .map((item) =>
          quoteText(item.startsWith('"') ? item.slice(1, -1).replaceAll('""', '"') : item.toLowerCase()),
        )
        .join(', ')
    : quoteText(value);

/** `databases`: their names in the cluster. */
export function settingDefinition(
  setting: Setting,
  databases: { readonly target: string; readonly trial: string },
): Definition {
  const { role, isForDatabase, name } = setting;
  const set = `SET ${name.split('.').map(quoteIdentifier).join('.')} = ${valueText(setting)}`;
  const database = `DATABASE ${quoteIdentifier(databases.target)}`;
  const subject =
    role === null ? database : `ROLE ${quoteIdentifier(role)}${isForDatabase ? ` IN ${database}` : ''}`;
  // Kluster's own sessions in the database would get that role too.
  const isRefused = uncopied.test(name) || (name === 'role' && role === null);
  return {
    name: `setting ${name} of ${role === null ? 'the database' : `role ${role}`}`,
    ids: [],
    needs: [],
    statements: [`ALTER ${subject} ${set}`],
    rights: [],
    trial: name === 'role' ? [] : [`ALTER DATABASE ${quoteIdentifier(databases.trial)} ${set}`],
    isOptional: true,
    refusal: isRefused
      ? { problem: 'The import does not copy this setting.', advice: 'Check whether applications need it.' }
      : undefined,
  };
}
