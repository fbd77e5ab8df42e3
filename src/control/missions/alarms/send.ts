import type { AlarmMessage } from '../../catalog/history/alarm-targets.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import type { AlarmAddress } from '../../../base/core/alarm-address.ts';
import { sendMail } from './send-mail.ts';
import { sendWebhook } from './send-webhook.ts';

/** In ms, for one message. */
const deadlineMs = 15_000;

/** @throws KlusterError alarm_not_sent */
export function sendAlarm(address: AlarmAddress, message: AlarmMessage, signal: AbortSignal): Promise<void> {
  return withDeadline(deadlineMs, signal, (bounded) =>
    address.kind === 'webhook' ? sendWebhook(address, message, bounded) : sendMail(address, message, bounded),
  );
}

/** The target for messages, without secrets. The path of a webhook often contains one. */
export function shownAddress(address: AlarmAddress): string {
  return address.kind === 'webhook' ? new URL(address.url).host : address.to.join(',');
}
