import { createHmac, randomBytes } from 'node:crypto';
import { unescape } from 'node:querystring';
import type { AlarmMessage } from '../../catalog/history/alarm-targets.ts';
import type { AlarmAddress } from '../../../base/core/alarm-address.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { alarmText } from './alarm-text.ts';

type Webhook = Extract<AlarmAddress, { kind: 'webhook' }>;

const secretStart = 'whsec_';
const secretBytes = 32;

export const newWebhookSecret = (): string => secretStart + randomBytes(secretBytes).toString('base64');

/** As Standard Webhooks (standardwebhooks.com) has it, so that receivers can use its libraries. */
function signature(secret: string, signed: string): string {
  const key = Buffer.from(secret.slice(secretStart.length), 'base64');
  return `v1,${createHmac('sha256', key).update(signed).digest('base64')}`;
}

/** @throws KlusterError alarm_not_sent */
export async function sendWebhook(
  { url, secret }: Webhook,
  message: AlarmMessage,
  signal: AbortSignal,
): Promise<void> {
  const { id, event, type, level, clusterId, at, info } = message;
  const data = { alarm_type: type, level, cluster_id: clusterId, ...info };
  // Chat programs such as Slack and Mattermost show `text`. They take <…> for a link or a mention.
  const body = JSON.stringify({
    type: `alarm.${event}`,
    timestamp: at.toISOString(),
    text: alarmText(message).replaceAll('<', '&lt;'),
    data,
  });
  // The same for each attempt, so that receivers can ignore repetitions.
  const messageId = `kluster-alarm-${String(id)}`;
  const seconds = String(Math.floor(Date.now() / 1000));
  const { host, origin, pathname, search, username, password } = new URL(url);
  // `fetch` refuses a URL with an account, and quotes it.
  const account = `${unescape(username)}:${unescape(password)}`;
  let status: number;
  try {
    const reply = await fetch(origin + pathname + search, {
      method: 'POST',
      // A redirect could lead to a server that only this machine reaches.
      redirect: 'manual',
      headers: {
        'content-type': 'application/json',
        ...(account !== ':' && { authorization: `Basic ${Buffer.from(account).toString('base64')}` }),
        'webhook-id': messageId,
        'webhook-timestamp': seconds,
        'webhook-signature': signature(secret, `${messageId}.${seconds}.${body}`),
      },
      body,
      signal,
    });
    ({ status } = reply);
    await reply.body?.cancel();
  } catch (error) {
    throw new KlusterError('alarm_not_sent', `${host} does not answer: ${errorText(error)}`, {
      cause: error,
    });
  }
  if (status >= 200 && status < 300) return;
  const reason = status >= 300 && status < 400 ? 'with a redirect, which is not followed' : String(status);
  throw new KlusterError('alarm_not_sent', `${host} answers ${reason}`);
}
