import Type, { type Static, type TSchema } from 'typebox';
import Value from 'typebox/value';
import { withDeadline, isDeadlineError } from '../abort.ts';
import type { ErrorName } from '../errors/catalogue.ts';
import { isErrorName, KlusterError } from '../errors/kluster-error.ts';
import { Address } from './side.ts';

/**
 * A question or an order to the other side of a pair. It must be idempotent: a call whose answer is lost may be sent again.
 * A request has at most 1 MiB as JSON.
 */
export interface PeerCall<Request extends TSchema = TSchema, Answer extends TSchema = TSchema> {
  readonly name: string;
  /** What it changes at the side that is called, for the audit log; null: nothing but figures. */
  readonly change: string | null;
  readonly request: Request;
  readonly answer: Answer;
  /** For the whole call, on both sides. */
  readonly deadlineMs: number;
}

export const definePeerCall = <Request extends TSchema, Answer extends TSchema>(
  call: PeerCall<Request, Answer>,
): PeerCall<Request, Answer> => call;

/** The other side of a pair. */
export interface Peer {
  /**
   * @throws KlusterError pair_unreachable, after which the peer may or may not have done the work; pair_refused; or the error of
   *   the peer
   */
  call<Request extends TSchema, Answer extends TSchema>(
    call: PeerCall<Request, Answer>,
    request: Static<Request>,
    signal: AbortSignal,
  ): Promise<Static<Answer>>;
}

/** A pre-shared key of TLS, which all managers of one installation can derive from its name. */
export const ChannelKey = Type.Object({ identity: Type.String(), key: Type.String() });
export type ChannelKey = Static<typeof ChannelKey>;

/** All that is needed to call a side. It holds secrets. */
export const PeerAccess = Type.Object({
  pair: Type.String(),
  /** The cluster of the side that is called. */
  cluster: Type.Integer(),
  secret: Type.String(),
  managers: Type.Array(Address),
  channel: ChannelKey,
});
export type PeerAccess = Static<typeof PeerAccess>;

export const peerCallPath = '/api/v1/pairs/calls';

export const CallEnvelope = Type.Object({
  ...Type.Pick(PeerAccess, ['pair', 'cluster', 'secret']).properties,
  name: Type.String(),
  request: Type.Unknown(),
});
export type CallEnvelope = Static<typeof CallEnvelope>;

export const CallReply = Type.Union([
  Type.Object({ answer: Type.Unknown() }),
  Type.Object({ error: Type.Object({ kind: Type.String(), message: Type.String() }) }),
]);
export type CallReply = Static<typeof CallReply>;

/** Takes a call to the side that it names. That side calls `admitted` when it has accepted the secret. */
export type Carrier = (
  envelope: CallEnvelope,
  signal: AbortSignal,
  admitted?: (call: PeerCall) => void,
) => Promise<CallReply>;

/** These would be taken for errors of this installation: a leader steps down after `stale_epoch`. */
const ownKinds: ReadonlySet<ErrorName> = new Set(['stale_epoch', 'not_leader', 'unauthorized', 'forbidden']);
/** In characters; logs and the catalog store it. */
const longestMessage = 4000;

/** The other site is trusted with one cluster, and what it says must not harm the rest of the installation. */
export const peerError = (kind: string, message: string): KlusterError =>
  new KlusterError(
    isErrorName(kind) && !ownKinds.has(kind) ? kind : 'internal',
    message.slice(0, longestMessage),
  );

export function peerThrough(
  { pair, cluster, secret }: Pick<PeerAccess, 'pair' | 'cluster' | 'secret'>,
  carry: Carrier,
): Peer {
  return {
    async call({ name, answer, deadlineMs }, request, signal) {
      const reply = await withDeadline(deadlineMs, signal, (bounded) =>
        carry({ pair, cluster, secret, name, request }, bounded),
      ).catch((error: unknown) => {
        if (signal.aborted || !isDeadlineError(error)) throw error;
        throw new KlusterError(
          'pair_unreachable',
          `the other side has not answered the call ${name} within ${String(deadlineMs / 1000)} s`,
        );
      });
      if ('error' in reply) {
        const { kind, message } = reply.error;
        throw peerError(kind, `the other side says: ${message}`);
      }
      if (Value.Check(answer, reply.answer)) return reply.answer;
      throw new KlusterError(
        'pair_wrong_state',
        `the answer to the call ${name} has an unknown form: update Kluster at both sites to the same version`,
      );
    },
  };
}
