import type { Static, TSchema } from 'typebox';
import type { PeerCall } from '../../../../base/core/pairs/peer.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import type { Scope } from './sides.ts';

export interface CallScope extends Scope {
  /** The side that is called, as it was when the call arrived. */
  readonly side: Side;
}

/** Answers one call. `manager/peer-handlers.ts` lists them. */
export interface PeerHandler<Request extends TSchema = TSchema, Answer extends TSchema = TSchema> {
  readonly call: PeerCall<Request, Answer>;
  answer(scope: CallScope, request: Static<Request>): Promise<Static<Answer>>;
}

/** The caller has shown the secret of the pair. `answer` must check the role, the state and the term itself. */
export const definePeerHandler = <Request extends TSchema, Answer extends TSchema>(
  call: PeerCall<Request, Answer>,
  answer: (scope: CallScope, request: Static<Request>) => Promise<Static<Answer>>,
): PeerHandler<Request, Answer> => ({ call, answer });
