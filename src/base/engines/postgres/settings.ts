import { KlusterError } from '../../core/errors/kluster-error.ts';
import { parseSize } from '../../core/parameters/quantity.ts';
import { textOf, textOrNull, type SqlSession } from '../sql.ts';
import { quoteIdentifier, quoteText } from './quote.ts';

/** Settings of which ALTER SYSTEM takes each text as one name (GUC_LIST_QUOTE). */
export const nameLists: ReadonlySet<string> = new Set([
  'search_path',
  'temp_tablespaces',
  'local_preload_libraries',
  'session_preload_libraries',
  'shared_preload_libraries',
  'unix_socket_directories',
]);

const element = /\s*(?:"((?:[^"]|"")*)"|'((?:[^']|'')*)'|([^\s,"']+))\s*(,|$)/uy;

/**
 * The names of a list as SHOW prints it or SET takes it. An empty list is one empty name, as in SET.
 * @throws KlusterError variable_write
 */
export function namesOf(list: string): readonly string[] {
  if (list.trim() === '') return [''];
  const names: string[] = [];
  const reader = new RegExp(element);
  for (let found = reader.exec(list); found !== null; found = reader.exec(list)) {
    const [, quoted, text, bare = '', separator] = found;
    const folded = bare.replaceAll(/[A-Z]/gu, (letter) => letter.toLowerCase());
    names.push(quoted?.replaceAll('""', '"') ?? text?.replaceAll("''", "'") ?? folded);
    if (separator === '') return names;
  }
  throw new KlusterError(
    'variable_write',
    'the value must be names with commas between them, such as app, "My Schema"',
  );
}

/** PostgreSQL knows `1GB`, but not `1G` or `1 GiB`. `unit`: of the setting. */
function withKnownUnit(value: string, unit: string | null): string {
  const bytes =
    unit?.endsWith('B') === true && !/\d\s*[kMGT]?B\s*$/.test(value) ? parseSize(value) : undefined;
  if (bytes === undefined) return value;
  const units = ['B', 'kB', 'MB', 'GB', 'TB'].map((name, power) => ({ name, size: 1024n ** BigInt(power) }));
  const largest = units.findLast(({ size }) => bytes % size === 0n);
  return largest === undefined ? value : `${String(bytes / largest.size)}${largest.name}`;
}

/**
 * Changes a setting for later starts, and at once if it needs no restart. Throws `variable_write` if it does
 * not exist, and EngineSqlError if the server refuses the value.
 */
export async function alterSystem(session: SqlSession, name: string, value: string): Promise<void> {
  const [row] = await session.rows('SELECT name, unit FROM pg_settings WHERE lower(name) = lower($1)', [
    name,
  ]);
  if (row === undefined) throw new KlusterError('variable_write', 'the server has no setting of this name');
  const setting = textOf(row, 'name').split('.').map(quoteIdentifier).join('.');
  const values = nameLists.has(textOf(row, 'name'))
    ? namesOf(value)
    : [withKnownUnit(value, textOrNull(row, 'unit'))];
  // ALTER SYSTEM allows no parameters and no transaction (PostgreSQL manual, "ALTER SYSTEM").
  await session.query(`ALTER SYSTEM SET ${setting} = ${values.map(quoteText).join(', ')}`);
  await session.query('SELECT pg_reload_conf()');
}

/**
 * Whether a change of the setting needs a restart.
 * @throws KlusterError variable_write when the setting does not exist
 */
export async function settingNeedsRestart(session: SqlSession, name: string): Promise<boolean> {
  const [row] = await session.rows('SELECT context FROM pg_settings WHERE lower(name) = lower($1)', [name]);
  if (row === undefined) throw new KlusterError('variable_write', 'the server has no setting of this name');
  const context = textOf(row, 'context');
  if (context === 'internal') throw new KlusterError('variable_write', 'the setting is fixed in the server');
  return context === 'postmaster';
}

/** The values of ALTER SYSTEM, by names in lower case. */
export async function alteredSettings(session: SqlSession): Promise<ReadonlyMap<string, string>> {
  const rows = await session.rows(
    `SELECT lower(name) AS name, setting FROM pg_file_settings
      WHERE name IS NOT NULL AND sourcefile LIKE '%postgresql.auto.conf' ORDER BY seqno`,
  );
  return new Map(rows.map((row) => [textOf(row, 'name'), textOf(row, 'setting')]));
}

/** Undoes `alterSystem`; `before` is the former value of ALTER SYSTEM, or null. */
export async function restoreSetting(
  session: SqlSession,
  name: string,
  before: string | null,
): Promise<void> {
  if (before !== null) {
    await alterSystem(session, name, before);
    return;
  }
  await session.query(`ALTER SYSTEM RESET ${name.toLowerCase().split('.').map(quoteIdentifier).join('.')}`);
  await session.query('SELECT pg_reload_conf()');
}
