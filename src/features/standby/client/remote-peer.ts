import type { IncomingMessage } from 'node:http';
import Value from 'typebox/value';
import { NoTlsError, senderWithTls, type Send } from '../../../base/client/agent-requests.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type HostPort } from '../../../base/core/model.ts';
import {
  CallReply,
  peerCallPath,
  peerThrough,
  type CallEnvelope,
  type ChannelKey,
  type Peer,
  type PeerAccess,
} from '../../../base/core/pairs/peer.ts';

const longestAnswerBytes = 256 * 1024 * 1024;
/** In ms; a manager that has not finished the handshake by then is passed over, because a lost machine says nothing. */
const handshakeMs = 1500;
const mostChannels = 256;

/** The connections to the managers of one installation. */
class Channel {
  readonly #key: ChannelKey;
  readonly #senders = new Map<string, Send>();
  /** Managers that have failed, with the number of their last failure. They are tried last. */
  readonly #failures = new Map<string, number>();
  #failureCount = 0;

  constructor(key: ChannelKey) {
    this.#key = key;
  }

  /** Any manager will do, because it passes the call on to its leader. */
  async carry(
    managers: readonly HostPort[],
    envelope: CallEnvelope,
    signal: AbortSignal,
  ): Promise<CallReply> {
    const rank = (manager: HostPort): number => this.#failures.get(colonAddress(manager)) ?? 0;
    const body = JSON.stringify(envelope);
    const reasons: string[] = [];
    for (const manager of managers.toSorted((one, other) => rank(one) - rank(other))) {
      const address = colonAddress(manager);
      try {
        const request = { method: 'POST', path: peerCallPath, headers: {}, body, signal, isStream: false };
        return await replyOf(await this.#sender(manager, managers.length > 1)(request));
      } catch (error) {
        this.#failureCount += 1;
        this.#failures.set(address, this.#failureCount);
        signal.throwIfAborted();
        reasons.push(`${address}: ${error instanceof NoTlsError ? noKey : errorText(error)}`);
      }
    }
    throw new KlusterError(
      'pair_unreachable',
      `no manager of the other side answers (${reasons.join('; ')})`,
    );
  }

  #sender(manager: HostPort, hasOthers: boolean): Send {
    const name = `${colonAddress(manager)} ${String(hasOthers)}`;
    const key = { identity: this.#key.identity, psk: Buffer.from(this.#key.key, 'base64url') };
    const sender =
      this.#senders.get(name) ?? senderWithTls(manager, key, hasOthers ? handshakeMs : undefined);
    this.#senders.set(name, sender);
    return sender;
  }
}

const noKey = 'TLS failed: the server belongs to another installation, or its version of Kluster is too old';

async function replyOf(answer: IncomingMessage): Promise<CallReply> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > longestAnswerBytes) throw new Error('its answer is too long');
    chunks.push(chunk);
  }
  const text = Buffer.concat(chunks).toString();
  if (answer.statusCode !== 200) throw new Error(`HTTP ${String(answer.statusCode)} ${text.slice(0, 300)}`);
  const reply: unknown = JSON.parse(text);
  if (Value.Check(CallReply, reply)) return reply;
  throw new Error('its answer has an unknown form');
}

/** They outlive a `Peer`, because a new connection costs three round trips between the sites. */
const channels = new Map<string, Channel>();

function channelWith(key: ChannelKey): Channel {
  const name = `${key.identity} ${key.key}`;
  const channel = channels.get(name) ?? new Channel(key);
  channels.delete(name);
  channels.set(name, channel);
  for (const oldest of channels.keys()) if (channels.size > mostChannels) channels.delete(oldest);
  return channel;
}

/** Calls a side through the API of its managers, always with TLS. Agents use it too. */
export function remotePeer(access: PeerAccess): Peer {
  return peerThrough(access, (envelope, signal) =>
    channelWith(access.channel).carry(access.managers, envelope, signal),
  );
}
