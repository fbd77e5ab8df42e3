import type { StorageNodeId } from '../../../base/core/ids.ts';
import { type HostPort, sameAddress } from '../../../base/core/model.ts';
import { freshHeartbeatMs, SourceContact } from '../../../base/engines/mysql/replication/source-contact.ts';
import type { NodeCheck } from './observe-node.ts';
import { type NodeAnswer } from './shard-observation.ts';

/** Tracks the received bytes of running transactions for the replicas of a shard. */
export class SourceContacts {
  readonly #contacts = new Map<StorageNodeId, SourceContact>();

  /** Adds the time since the last contact with the source. Data of a long transaction counts as contact. */
  note(check: NodeCheck): NodeCheck {
    const { node, answer } = check;
    if (answer === null || answer.channel === null) return check;
    const contact = this.#contacts.get(node.id) ?? new SourceContact();
    this.#contacts.set(node.id, contact);
    const silentMs = contact.note(answer.channel, performance.now());
    return { ...check, answer: { ...answer, channel: { ...answer.channel, silentMs } } };
  }
}

/** A new connection without any data yet counts as contact. */
export function hasContact({ channel }: NodeAnswer, source: HostPort): boolean {
  if (channel === null || !channel.receiverRunning || !sameAddress(channel.source, source)) return false;
  return channel.silentMs === null || channel.silentMs < freshHeartbeatMs;
}

/**
 * Whether a replica of this source should receive from it but does not, because of the network or a refused
 * login.
 */
export function isCutOff(answer: NodeAnswer, source: HostPort): boolean {
  const { channel } = answer;
  if (channel === null || !sameAddress(channel.source, source) || !channel.applierRunning) return false;
  return channel.connecting || (channel.receiverRunning && !hasContact(answer, source));
}
