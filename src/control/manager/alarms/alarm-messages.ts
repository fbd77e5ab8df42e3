import type { AlarmMessage, AlarmTargetState } from '../../catalog/history/alarm-targets.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import type { AlarmAddress } from '../../../base/core/alarm-address.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { doubledDelayMs } from '../../../base/core/timing.ts';
import type { Services } from '../../jobs/services.ts';
import { sendAlarm } from '../../missions/alarms/send.ts';
import type { Resources } from '../../../base/system/resources.ts';
import { repeatOnChanges } from '../repeat-in-term.ts';

const intervalMs = 2000;
/** Per target and round. */
const atOnce = 20;
const retryDelays = { firstDelayMs: 5000, maximumDelayMs: 600_000 };
/** In ms; nobody needs an older message. */
const giveUpMs = 24 * 3_600_000;

const longestOutcome = 2000;

/** Viewers and the account of consoles read the stored error, but may not know the addresses of a console's users. */
const stored = (outcome: string): string =>
  outcome.replaceAll(/\S+/gu, (word) => (word.includes('@') ? '…' : word)).slice(0, longestOutcome);

type Needed = Pick<Services, 'catalog' | 'logger'>;

/**
 * Sends the messages to one target in order, so that the end of a problem never arrives before its beginning.
 * Stops at the first message that cannot be sent.
 */
export async function sendWaiting(
  { catalog, logger }: Needed,
  target: AlarmTargetState,
  signal: AbortSignal,
): Promise<void> {
  const { database, alarmTargets } = catalog;
  const messages = await database.peek((sql) => alarmTargets.messages(sql, target.name, atOnce), signal);
  for (const message of messages) {
    let outcome = '';
    try {
      const missed = await sendAlarm(await addressFor(catalog, target, message, signal), message, signal);
      if (missed !== null) {
        outcome = errorText(missed);
        logger.warn(
          { target: target.name, reason: outcome },
          'not all receivers got a message about an alarm',
        );
      }
    } catch (error) {
      signal.throwIfAborted();
      outcome = errorText(error);
      const ms = doubledDelayMs(retryDelays, target.failures + 1);
      logger.warn({ target: target.name, reason: outcome }, 'a message about an alarm could not be sent');
      if (Date.now() - message.at.getTime() < giveUpMs) {
        await database.write(
          (sql) => alarmTargets.postpone(sql, target.name, { error: stored(outcome), ms }),
          signal,
        );
        return;
      }
    }
    await database.write((sql) => alarmTargets.finish(sql, target, message, stored(outcome)), signal);
  }
}

/** Mail also goes to the users who have chosen this type of alarm in their console. */
async function addressFor(
  { database, alarmTargets }: Catalog,
  { address }: AlarmTargetState,
  { type }: AlarmMessage,
  signal: AbortSignal,
): Promise<AlarmAddress> {
  if (address.kind !== 'mail') return address;
  const chosen = await database.peek((sql) => alarmTargets.chosenInConsole(sql, type), signal);
  return { ...address, to: [...new Set([...address.to, ...chosen])] };
}

/** Sends the messages about alarms that wait in the catalog, also those of an earlier leader. */
export function startAlarmMessages(services: Needed, resources: Resources): void {
  const { database, alarmTargets } = services.catalog;
  const work = async (signal: AbortSignal): Promise<boolean> => {
    if (!(await database.peek((sql) => alarmTargets.hasMessages(sql), signal))) return false;
    const due = await database.peek((sql) => alarmTargets.due(sql), signal);
    await Promise.all(due.map((target) => sendWaiting(services, target, signal)));
    return true;
  };
  repeatOnChanges(services, { name: 'messages about alarms', intervalMs, work }, resources);
}
