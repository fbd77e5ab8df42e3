import { numberOf, textOf, type SqlSession } from '../../sql.ts';

/** What MySQL demands of the two servers of a clone (manual, "Remote Cloning Prerequisites"). */

/** They must be equal, and an operator can set them. A character set resets its collation, so it comes first. */
const comparedVariables = ['character_set_filesystem', 'character_set_server', 'collation_server'] as const;
const leastPacketBytes = 2 * 2 ** 20;

export type ComparedValues = readonly (readonly [(typeof comparedVariables)[number], string])[];

export async function readComparedValues(session: SqlSession): Promise<ComparedValues> {
  const [row = {}] = await session.query(
    `SELECT ${comparedVariables.map((name) => `@@GLOBAL.${name} AS ${name}`).join(', ')}`,
  );
  return comparedVariables.map((name) => [name, textOf(row, name)]);
}

/** They hold until the server restarts. */
export async function setComparedValues(session: SqlSession, values: ComparedValues): Promise<void> {
  for (const [name, value] of values) await session.execute(`SET GLOBAL ${name} = ?`, [value]);
}

/** The processor for which the server was built, such as `x86_64`. */
export async function serverArchitecture(session: SqlSession): Promise<string> {
  const [row = {}] = await session.query('SELECT @@version_compile_machine AS machine');
  return textOf(row, 'machine');
}

/**
 * Why the server would refuse every clone, and what to do; null if nothing is known.
 * @param session with the account that the recipient will use
 */
export async function donorRefusal(session: SqlSession): Promise<string | null> {
  const [row = {}] = await session.query(
    `SELECT CURRENT_USER() AS account, @@GLOBAL.max_allowed_packet AS packet,
            EXISTS (SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'clone' AND PLUGIN_STATUS = 'ACTIVE') AS has_plugin,
            EXISTS (SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE = 'BACKUP_ADMIN') AS may_clone`,
  );
  if (numberOf(row, 'has_plugin') === 0) return 'its clone plugin is not active: restart the node';
  if (numberOf(row, 'may_clone') === 0)
    return `${textOf(row, 'account')} lacks BACKUP_ADMIN there: grant it again`;
  if (numberOf(row, 'packet') < leastPacketBytes)
    return 'its max_allowed_packet is too small: set it to 64M with set_cluster_variable';
  return null;
}
