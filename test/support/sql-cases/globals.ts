import { escapeIdentifier, escapeLiteral, type Client } from 'pg';

const listOf = async (client: Client, query: string): Promise<readonly string[]> =>
  (await client.query<{ item: string }>(query)).rows.map(({ item }) => item);

const readGlobals = async (client: Client) => ({
  databases: await listOf(client, 'SELECT datname AS item FROM pg_database'),
  roles: await listOf(client, 'SELECT rolname AS item FROM pg_roles ORDER BY oid DESC'),
  settings: await listOf(
    client,
    'SELECT unnest(rolconfig) AS item FROM pg_roles WHERE rolname = current_user',
  ),
});

const nameOf = (setting: string): string => setting.slice(0, setting.indexOf('='));

/**
 * Notes what exists outside of databases.
 * @returns a function that drops the new databases and roles of the case, and restores the settings of the session's role
 */
export async function rememberGlobals(
  client: Client,
  isOfCase: (name: string) => boolean,
): Promise<() => Promise<void>> {
  const before = await readGlobals(client);
  return async () => {
    const now = await readGlobals(client);
    const added = (kind: keyof typeof now): readonly string[] =>
      now[kind].filter((item) => !before[kind].includes(item));
    for (const name of added('settings').map(nameOf).filter(isOfCase))
      await client.query(`ALTER ROLE current_user RESET ${escapeIdentifier(name)}`);
    for (const setting of before.settings.filter((item) => !now.settings.includes(item))) {
      const name = nameOf(setting);
      // This way also reads lists, such as search_path.
      await client.query(`SELECT set_config(${escapeLiteral(name)}, ${escapeLiteral(setting.slice(name.length + 1))}, true);
        ALTER ROLE current_user SET ${escapeIdentifier(name)} FROM CURRENT`);
    }
    for (const name of added('databases').filter(isOfCase))
      await client.query(`DROP DATABASE ${escapeIdentifier(name)} WITH (FORCE)`);
    for (const name of added('roles').filter(isOfCase))
      await client.query(`DROP ROLE ${escapeIdentifier(name)}`);
  };
}
