import { unescape } from 'node:querystring';
import { createTransport } from 'nodemailer';
import MimeNode from 'nodemailer/lib/mime-node';
import type { AlarmMessage } from '../../catalog/history/alarm-targets.ts';
import type { AlarmAddress } from '../../../base/core/alarm-address.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { whenAborted } from '../../../base/core/timing.ts';
import { alarmText } from './alarm-text.ts';

type Mail = Extract<AlarmAddress, { kind: 'mail' }>;

const timeoutMs = 10_000;
const defaultPorts = { 'smtps:': 465, 'smtp:': 587 } as const;

/** Stored addresses may have quotation marks around them, or an unclosed comment, which the library refuses. */
const bare = (address: string): string => address.replace(/\([^)@]*$/u, '').replace(/^"?([^"]*)"?$/u, '$1');

/** The library leaves out what it cannot read of an address, and says nothing. */
function isMalformed(receiver: string): boolean {
  const header = new MimeNode().setHeader('To', bare(receiver));
  return header.getEnvelope().to.length === 0 || header.getRefusedAddresses().to.length > 0;
}

/**
 * @returns the error if only some receivers get the mail
 * @throws KlusterError alarm_not_sent if nobody gets it
 */
export async function sendMail(
  { server, from, to }: Mail,
  message: AlarmMessage,
  signal: AbortSignal,
): Promise<KlusterError | null> {
  const { protocol, hostname, port, username, password, host } = new URL(server);
  const isSecure = protocol === 'smtps:';
  const transport = createTransport({
    host: hostname.replaceAll(/^\[|\]$/g, ''),
    port: port === '' ? defaultPorts[isSecure ? 'smtps:' : 'smtp:'] : Number(port),
    secure: isSecure,
    // A password never goes over the network in plain text.
    requireTLS: username !== '',
    // Mail servers of internal networks often have self-signed certificates. Without a password there is no secret.
    tls: { rejectUnauthorized: isSecure || username !== '' },
    ...(username !== '' && {
      auth: { user: unescape(username), pass: unescape(password) },
    }),
    connectionTimeout: timeoutMs,
    greetingTimeout: timeoutMs,
    socketTimeout: timeoutMs,
    disableFileAccess: true,
    disableUrlAccess: true,
  });
  const stopListening = whenAborted(signal, () => transport.close());
  const sender = bare(from);
  const line = alarmText(message);
  try {
    const { rejectedErrors = [] } = await transport.sendMail({
      from: sender,
      to: to.map(bare),
      subject: `[Kluster] ${line}`,
      messageId: `<kluster-alarm-${String(message.id)}@${sender.split('@').at(-1)?.replace('>', '') ?? 'kluster'}>`,
      text: `${line}\n\n${message.at.toISOString()}\n${JSON.stringify(message.info, null, 2)}\n`,
    });
    const missed = [
      ...to.filter(isMalformed).map((receiver) => `${receiver} is no mail address`),
      ...rejectedErrors.map(
        ({ recipient = '', response = '' }) => `${host} refuses ${recipient}: ${response}`,
      ),
    ];
    if (missed.length === 0) return null;
    return new KlusterError('alarm_not_sent', `not all receivers get the mail: ${missed.join('; ')}`);
  } catch (error) {
    throw new KlusterError('alarm_not_sent', `${host} does not accept the mail: ${errorText(error)}`, {
      cause: error,
    });
  } finally {
    stopListening();
    transport.close();
  }
}
