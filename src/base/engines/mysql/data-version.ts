import { join } from 'node:path';
import Type from 'typebox';
import Value from 'typebox/value';
import { readPlainFile } from '../../system/plain-file.ts';

const History = Type.Object({
  upgrade_history: Type.Array(Type.Object({ version: Type.String({ pattern: '^\\d+\\.\\d+\\.\\d+' }) })),
});

/**
 * The version of the last server that has opened a data directory; null if this is unknown. The server adds a line to
 * its history at the first start with another version (MySQL manual, "What the MySQL Upgrade Process Upgrades").
 */
export async function versionOfData(data: string): Promise<string | null> {
  try {
    const history: unknown = JSON.parse((await readPlainFile(join(data, 'mysql_upgrade_history'))) ?? 'null');
    const last = Value.Check(History, history) ? history.upgrade_history.at(-1) : undefined;
    return last?.version.replace(/-.*/, '') ?? null;
  } catch {
    // A damaged file or disk must not stop the agent, which also has the version of the last start in its record.
    return null;
  }
}
