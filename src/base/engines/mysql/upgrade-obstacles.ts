import { isAtLeast } from '../../core/versions/version-order.ts';
import { textOf, textOrNull, type SqlSession, overAllTables } from '../sql.ts';
import { persistedVariables } from './variables/variables.ts';

/**
 * What a newer MySQL no longer accepts. The lists are the differences between 8.4.2 and 9.7.4; each entry counts for
 * every update from an earlier series to the one that it names, or beyond.
 */

export interface Upgrade {
  readonly from: string;
  readonly to: string;
}

const crosses = ({ from, to }: Upgrade, series: string): boolean =>
  !isAtLeast(from, series) && isAtLeast(to, series);

const since = (lists: Readonly<Record<string, readonly string[]>>, upgrade: Upgrade): readonly string[] =>
  Object.entries(lists).flatMap(([series, names]) => (crosses(upgrade, series) ? names : []));

const removedVariables = {
  '9.0': ['mysql_native_password_proxy_users'],
  '9.7': [
    'group_replication_allow_local_lower_version_join',
    'innodb_log_file_size',
    'innodb_log_files_in_group',
    'innodb_undo_tablespaces',
    'replica_parallel_type',
    'temptable_use_mmap',
  ],
};
const removedPlugins = { '9.0': ['mysql_native_password'] };
/** A generated column with one of them crashes the upgrade (seen with 9.7.4). */
const removedFunctions = { '9.6': ['md5', 'sha', 'sha1'] };
const reservedWords = { '9.7': ['cube', 'external', 'library', 'qualify', 'tablesample'] };

/** The new server would ignore these silently. */
export async function variableObstacles(session: SqlSession, upgrade: Upgrade): Promise<readonly string[]> {
  const persisted = await persistedVariables(session);
  return since(removedVariables, upgrade)
    .filter((name) => persisted.has(name))
    .map((name) => `MySQL ${upgrade.to} has no variable ${name}: run RESET PERSIST ${name}`);
}

/** Everything with expressions that a server parses again. Views and expressions of tables have quotes around all names. */
const definitionsQuery = `
  SELECT kind, CONCAT(place, '.', name) AS name, CAST(body AS CHAR) AS body FROM (
    SELECT 'column' AS kind, TABLE_SCHEMA AS place, CONCAT(TABLE_NAME, '.', COLUMN_NAME) AS name,
           IF(GENERATION_EXPRESSION <> '', GENERATION_EXPRESSION, COLUMN_DEFAULT) AS body
      FROM information_schema.COLUMNS WHERE GENERATION_EXPRESSION <> '' OR EXTRA LIKE 'DEFAULT_GENERATED%'
    UNION ALL SELECT 'index', TABLE_SCHEMA, CONCAT(TABLE_NAME, '.', INDEX_NAME), EXPRESSION
      FROM information_schema.STATISTICS WHERE EXPRESSION IS NOT NULL
    UNION ALL SELECT 'constraint', CONSTRAINT_SCHEMA, CONSTRAINT_NAME, CHECK_CLAUSE FROM information_schema.CHECK_CONSTRAINTS
    UNION ALL SELECT 'view', TABLE_SCHEMA, TABLE_NAME, VIEW_DEFINITION FROM information_schema.VIEWS
    UNION ALL SELECT 'routine', ROUTINE_SCHEMA, ROUTINE_NAME, ROUTINE_DEFINITION FROM information_schema.ROUTINES
    UNION ALL SELECT 'trigger', TRIGGER_SCHEMA, TRIGGER_NAME, ACTION_STATEMENT FROM information_schema.TRIGGERS
    UNION ALL SELECT 'event', EVENT_SCHEMA, EVENT_NAME, EVENT_DEFINITION FROM information_schema.EVENTS
  ) AS definitions WHERE place NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`;

/** Texts, quoted names and comments. The information schema puts a backslash before the quotes of expressions. */
const notCode = /\\'.*?\\'|'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|`[^`]*`|\/\*(?!!).*?\*\/|(?:-- |#)[^\n]*/gs;

/** What the new version refuses in the text of one definition. */
export function refusedIn(body: string, upgrade: Upgrade): readonly string[] {
  const code = body.replaceAll(notCode, ' ');
  // After a dot, every word is a name.
  const has = (word: string, followedBy: string): boolean =>
    new RegExp(String.raw`(?<![\w$.@])${word}${followedBy}`, 'i').test(code);
  return [
    ...since(removedFunctions, upgrade)
      .filter((name) => has(name, String.raw`\s*\(`))
      .map((name) => `calls ${name}(), which MySQL ${upgrade.to} does not have`),
    ...since(reservedWords, upgrade)
      .filter((word) => has(word, String.raw`(?![\w$])`))
      .map((word) => `needs quotes around ${word}, which MySQL ${upgrade.to} reserves`),
  ];
}

/** Accounts that could not log in, and definitions that the new version would refuse. */
export async function definitionObstacles(session: SqlSession, upgrade: Upgrade): Promise<readonly string[]> {
  const plugins = since(removedPlugins, upgrade);
  if ([removedPlugins, removedFunctions, reservedWords].every((lists) => since(lists, upgrade).length === 0))
    return [];
  const accounts = await session.rows("SELECT CONCAT(user, '@', host) AS name, plugin FROM mysql.user");
  const definitions = await session.rows(definitionsQuery, [], overAllTables);
  return [
    ...accounts
      .filter((row) => plugins.includes(textOf(row, 'plugin')))
      .map(
        (row) =>
          `the account ${textOf(row, 'name')} uses ${textOf(row, 'plugin')}, which MySQL ${upgrade.to} does not have: change it to caching_sha2_password`,
      ),
    ...definitions.flatMap((row) =>
      refusedIn(textOrNull(row, 'body') ?? '', upgrade).map(
        (why) => `the ${textOf(row, 'kind')} ${textOf(row, 'name')} ${why}`,
      ),
    ),
  ];
}
