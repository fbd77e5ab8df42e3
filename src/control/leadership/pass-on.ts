import type { IncomingMessage } from 'node:http';
import { linkedSignal } from '../../base/core/abort.ts';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import { sameAddress } from '../../base/core/model.ts';
import { pause } from '../../base/core/timing.ts';
import type { ManagerPlace } from './election.ts';
import { channelOf } from './group-state.ts';
import { NeverSent, type Channel } from './channel.ts';

/** In ms; how long a request waits for a leader. An election takes about two seconds. */
const patienceMs = 5000;
const lookMs = 50;
/** In ms, between checks whether the leader that has a request still leads. */
const watchMs = 100;

/** The part of `Group` that is needed here. */
export interface Led {
  leader(): Promise<ManagerPlace | undefined>;
  readonly channel: Pick<Channel, 'forward'>;
}

export interface PassedRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  readonly content: Uint8Array;
  /** Whether the request can be executed twice without harm. */
  readonly isRepeatable: boolean;
}

/**
 * Forwards a request to the leader, and waits if there is none. `wasRefused`: the other manager has not
 * executed it, because it does not lead.
 * @throws KlusterError not_leader, manager_unreachable when the leader was lost during the request
 */
export async function passOn(
  group: Led,
  request: PassedRequest,
  {
    wasRefused,
    signal,
  }: { readonly wasRefused: (answer: IncomingMessage) => boolean; readonly signal: AbortSignal },
): Promise<IncomingMessage> {
  const deadline = performance.now() + patienceMs;
  let reason = 'the managers have no leader';
  while (!signal.aborted && performance.now() < deadline) {
    const leader = await group.leader();
    if (leader !== undefined) {
      try {
        const answer = await forward(group, leader, { ...request, signal });
        if (!wasRefused(answer)) return answer;
        answer.resume();
        reason = `${leader.hostaddr} does not lead yet`;
      } catch (error) {
        reason = `${leader.hostaddr} does not answer: ${errorText(error)}`;
        if (!(error instanceof NeverSent) && !request.isRepeatable) {
          throw new KlusterError(
            'manager_unreachable',
            `The leader was lost during the request. It is unknown whether the request was executed; ${reason}`,
            { cause: error },
          );
        }
      }
    }
    await pause(lookMs, signal);
  }
  throw new KlusterError('not_leader', `No leader can execute the request: ${reason}`);
}

/** Gives up when another manager leads: a lost machine neither answers nor closes its connections. */
async function forward(
  group: Led,
  leader: ManagerPlace,
  { signal, ...request }: PassedRequest & { readonly signal: AbortSignal },
): Promise<IncomingMessage> {
  // Never released, because it also ends the body of the answer when the client has left.
  const attempt = linkedSignal(signal);
  const answered = new AbortController();
  void untilReplaced(group, leader, answered.signal).then(() => {
    if (!answered.signal.aborted) attempt.abort(new Error('another manager leads now'));
  });
  try {
    return await group.channel.forward(channelOf(leader), { ...request, signal: attempt.signal });
  } finally {
    answered.abort();
  }
}

async function untilReplaced(group: Led, leader: ManagerPlace, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await pause(watchMs, signal);
    const now = await group.leader();
    if (now !== undefined && !sameAddress(now, leader)) return;
  }
}
