import { createHash, timingSafeEqual } from 'node:crypto';
import Value from 'typebox/value';
import { withDeadline } from '../../../base/core/abort.ts';
import { errorText, KlusterError, toKlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import { isPassingFault } from '../../../base/engines/faults.ts';
import { isStaleEpoch } from '../../../control/jobs/environment.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { pairInvitations } from '../catalog/invitations.ts';
import { invited } from '../core/invitation.ts';
import type { CallEnvelope, CallReply, PeerCall } from '../../../base/core/pairs/peer.ts';
import type { Side } from '../../../base/core/pairs/side.ts';
import { invitedHandlers } from '../missions/pair/joining.ts';
import { peekSides, type Scope } from '../missions/pair/sides.ts';
import { peerHandlers } from './peer-handlers.ts';

type Admitted = (call: PeerCall) => void;

const digest = (secret: string): Buffer => createHash('sha256').update(secret).digest();

/** All refusals are equal, so that a stranger learns nothing about the clusters. */
async function calledSide(scope: Scope, { cluster, pair, secret }: CallEnvelope): Promise<Side> {
  const found = await peekSides(scope, (sides, sql) => sides.findWithKeys(sql, cluster));
  if (found?.side.pair === pair) {
    const { side, keys } = found;
    const opens = (own = keys.secret): boolean => timingSafeEqual(digest(own), digest(secret));
    if (opens() || opens(keys.otherSecret)) return side;
  }
  throw new KlusterError('pair_refused', `cluster ${String(cluster)} is not in this pair`);
}

/** @throws KlusterError pair_wrong_state if the other side has another version */
function handlerFor<Handler extends { readonly call: PeerCall }>(
  handlers: readonly Handler[],
  { name, request }: CallEnvelope,
): Handler {
  const handler = handlers.find(({ call }) => call.name === name);
  if (handler !== undefined && Value.Check(handler.call.request, request)) return handler;
  throw new KlusterError(
    'pair_wrong_state',
    `the call ${name} is unknown in this form: update Kluster at both sites to the same version`,
  );
}

async function answerInvited(
  { services, signal }: Scope,
  envelope: CallEnvelope,
  admitted: Admitted,
): Promise<unknown> {
  const { cluster, secret, request } = envelope;
  if (!(await services.catalog.database.read((sql) => pairInvitations.isValid(sql, cluster, secret), signal)))
    throw new KlusterError('pair_invitation_refused', 'the invitation was used or replaced, or has expired');
  const handler = handlerFor(invitedHandlers, envelope);
  admitted(handler.call);
  return withDeadline(handler.call.deadlineMs, signal, (bounded) =>
    handler.answer({ services, signal: bounded }, clusterId(cluster), request),
  );
}

async function answer(scope: Scope, envelope: CallEnvelope, admitted: Admitted): Promise<unknown> {
  if (envelope.pair === invited) return answerInvited(scope, envelope, admitted);
  const side = await calledSide(scope, envelope);
  const handler = handlerFor(peerHandlers, envelope);
  admitted(handler.call);
  return withDeadline(handler.call.deadlineMs, scope.signal, (signal) =>
    handler.answer({ services: scope.services, signal, side }, envelope.request),
  );
}

/** Answers a call of the other side of a pair, which may belong to this installation. */
export async function answerPeer(
  services: Services,
  envelope: CallEnvelope,
  signal: AbortSignal,
  admitted: Admitted = () => undefined,
): Promise<CallReply> {
  try {
    return { answer: (await answer({ services, signal }, envelope, admitted)) ?? null };
  } catch (error) {
    signal.throwIfAborted();
    // The caller must not take a lost term of this manager for its own.
    const mayPass =
      isPassingFault(error) ||
      isStaleEpoch(error) ||
      (error instanceof KlusterError && error.kind === 'not_leader');
    return {
      error: { kind: mayPass ? 'pair_unreachable' : toKlusterError(error).kind, message: errorText(error) },
    };
  }
}
