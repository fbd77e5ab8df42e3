import { quoteText } from './quote.ts';

/** What the statements of Kluster rely on, whatever the defaults of the server are. */
const settings: Readonly<Record<string, string>> = {
  statement_timeout: '0',
  lock_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  idle_session_timeout: '0',
  default_transaction_read_only: 'off',
  default_transaction_isolation: 'read committed',
  standard_conforming_strings: 'on',
  backslash_quote: 'safe_encoding',
  array_nulls: 'on',
  transform_null_equals: 'off',
  quote_all_identifiers: 'off',
  client_encoding: 'UTF8',
  datestyle: 'ISO, MDY',
  intervalstyle: 'postgres',
  timezone: 'UTC',
  bytea_output: 'hex',
  extra_float_digits: '1',
};

/** The counterpart of `ownRole` for programs. */
export const ownRoleOption = '-c role=none';

/** The settings as options of a connection of Kluster's own accounts, such as PGOPTIONS. */
export const sessionOptions = Object.entries(settings)
  .map(([name, value]) => `-c ${name}=${value.replaceAll(' ', String.raw`\ `)}`)
  .concat(ownRoleOption)
  .join(' ');

/** A statement that makes these settings and some more. It skips those that the server does not know. */
export function settingsStatement(more: Readonly<Record<string, string>>): string {
  // transaction_timeout exists since PostgreSQL 17.
  const rows = Object.entries({ ...settings, transaction_timeout: '0', ...more }).map(
    ([name, value]) => `(${quoteText(name)}, ${quoteText(value)})`,
  );
  return `
  SELECT pg_catalog.set_config(name, value, false) FROM (VALUES ${rows.join(', ')}) AS wanted (name, value)
   WHERE pg_catalog.current_setting(name, true) IS NOT NULL`;
}

/** The owner of a database can give all its sessions a role, whose functions could then return to the superuser. */
export const ownRole = `SELECT pg_catalog.set_config('role', 'none', false)
   WHERE pg_catalog.has_table_privilege(session_user, 'pg_catalog.pg_authid', 'TRUNCATE')`;

/** The first statement of every session that may be one of a superuser. Sessions of applications keep their defaults. */
export const superuserSettings = `${settingsStatement({
  // Applications may create functions and operators, and PostgreSQL prefers them to its own when their types fit better:
  // they would run with the rights of the superuser.
  search_path: 'pg_catalog, pg_temp',
  // Since extension 1.5. Jobs copy and compare rows, so they must see the newest.
  'kluster.read_from': 'primary',
  // With thousands of tables the queries of the catalog would be compiled, which takes longer than they run.
  jit: 'off',
})}
     AND pg_catalog.current_setting('is_superuser') OPERATOR(pg_catalog.=) 'on'`;
