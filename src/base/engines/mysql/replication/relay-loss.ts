/**
 * A replica acknowledges a transaction before its relay log is on the disk, because `sync_relay_log = 1` would slow down
 * every commit. So a replica whose machine fails may lose what it has acknowledged. The agent marks such a server before
 * its start, and the manager removes the mark when the server has these transactions again.
 *
 * The mark is a persisted variable. So it survives restarts of server, agent and manager, needs no metadata, and is read
 * together with the transactions of the server.
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { EngineUser } from '../../../system/engine-user.ts';
import { readPlainFile, withPlainFile } from '../../../system/plain-file.ts';
import { replaceFile } from '../../../system/replace-file.ts';
import { textOrNull, type SqlRow, type SqlSession } from '../../sql.ts';
import { replicationChannel } from './channel.ts';
import { hasEndangeredRelayLog } from './endangered-relay-log.ts';
import type { MysqlLayout } from '../layout.ts';
import { relayLogsOnDisk } from './logs-on-disk.ts';
import { persistedValue, persistWhileDown } from '../variables/persisted-variables.ts';

/** The applier executes this variable at its start, so the mark is a statement without an effect. */
const variable = 'init_replica';
const markStart = "DO 'relay logs may be incomplete";

/** The column for `parseRelayLoss`. */
export const relayLossColumn = `@@GLOBAL.${variable} AS relay_loss`;

/** The mark, which is another one after each loss; null if the server has everything that it has acknowledged. */
export function parseRelayLoss(row: SqlRow): string | null {
  const value = textOrNull(row, 'relay_loss');
  return value?.startsWith(markStart) === true ? value : null;
}

export async function readRelayLoss(session: SqlSession): Promise<string | null> {
  const [row] = await session.query(`SELECT ${relayLossColumn}`);
  return row === undefined ? null : parseRelayLoss(row);
}

/** Removes this mark. The mark of a later loss stays. */
export async function removeRelayLoss(session: SqlSession, mark: string): Promise<void> {
  if ((await readRelayLoss(session)) !== mark) return;
  await session.query(`RESET PERSIST IF EXISTS ${variable}`);
  await session.query(`SET GLOBAL ${variable} = ''`);
}

type Owner = Pick<EngineUser, 'uid' | 'gid'>;

const recordOf = ({ directories }: MysqlLayout): string => join(directories[0], 'synced-relay-logs');

/** Writes the relay logs to the disk, and returns their names and sizes as a text that is never empty. */
async function syncedLogs(layout: MysqlLayout): Promise<string> {
  const lines: string[] = [];
  for (const { name } of await relayLogsOnDisk(layout, replicationChannel).files()) {
    const bytes = await withPlainFile(join(layout.binlog, name), async (file) => {
      await file.datasync();
      return (await file.stat()).size;
    });
    lines.push(`${name} ${String(bytes)}\n`);
  }
  return `${lines.join('')}end\n`;
}

const acknowledges = async ({ data }: MysqlLayout): Promise<boolean> =>
  (await persistedValue(data, 'rpl_semi_sync_replica_enabled')) === 'ON';

/** For a process that the agent has seen end, for whatever reason: the machine still has all that it has written. */
export async function secureRelayLogs(layout: MysqlLayout, user: Owner): Promise<void> {
  if (await acknowledges(layout)) await replaceFile(recordOf(layout), await syncedLogs(layout), user);
}

const keepsRelayLogs = async (layout: MysqlLayout, recorded: string): Promise<boolean> =>
  recorded === (await syncedLogs(layout)) &&
  !(await hasEndangeredRelayLog(relayLogsOnDisk(layout, replicationChannel)));

/** Before a start: marks a replica unless its relay logs were secured after its last run, are unchanged, and will be kept. */
export async function markRelayLoss(layout: MysqlLayout, user: Owner): Promise<void> {
  const recorded = (await readPlainFile(recordOf(layout))) ?? '';
  if ((await acknowledges(layout)) && !(await keepsRelayLogs(layout, recorded))) {
    const value = `${markStart} (${randomUUID()})'`;
    await persistWhileDown(layout.data, { name: variable, formerName: 'init_slave', value });
  }
  if (recorded !== '') await replaceFile(recordOf(layout), '', user);
}
