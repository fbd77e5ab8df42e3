import type { AlarmMessage } from '../../catalog/history/alarm-targets.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import type { AlarmAddress } from '../../../base/core/alarm-address.ts';
import type { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { sendMail } from './send-mail.ts';
import { sendWebhook } from './send-webhook.ts';

/** In ms, for one message. */
const deadlineMs = 15_000;

/**
 * @returns the error if only some receivers get the message. Another attempt would give them the message twice.
 * @throws KlusterError alarm_not_sent if nobody gets it
 */
export function sendAlarm(
  address: AlarmAddress,
  message: AlarmMessage,
  signal: AbortSignal,
): Promise<KlusterError | null> {
  return withDeadline(deadlineMs, signal, async (bounded) => {
    if (address.kind === 'mail') return sendMail(address, message, bounded);
    await sendWebhook(address, message, bounded);
    return null;
  });
}

/** The target for messages, without secrets. The path of a webhook often contains one. */
export function shownAddress(address: AlarmAddress): string {
  return address.kind === 'webhook' ? new URL(address.url).host : address.to.join(',');
}
