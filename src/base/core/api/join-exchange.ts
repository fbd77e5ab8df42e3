import {
  createHmac,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  timingSafeEqual,
  type KeyObject,
} from 'node:crypto';
import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../errors/kluster-error.ts';
import { seal, unseal } from '../trust/seal.ts';

/**
 * How an invited machine gets the secrets of the installation. Both sides know the secret of the invitation,
 * which authenticates request and answer. The answer is encrypted with a key that is agreed only for this
 * exchange (X25519), so a recorded answer cannot be decrypted even if the invitation becomes known later.
 */
export const joinRequest = Type.Object({
  invitation: Type.String({ maxLength: 64 }),
  key: Type.String({ maxLength: 200 }),
  proof: Type.String({ maxLength: 64 }),
});
export type JoinRequest = Type.Static<typeof joinRequest>;

export const joinAnswer = Type.Object({ key: Type.String(), sealed: Type.String() });
export type JoinAnswer = Type.Static<typeof joinAnswer>;

const invitation = Type.Object({
  id: Type.String(),
  secret: Type.String(),
  /** URLs of the managers. */
  urls: Type.Array(Type.String(), { minItems: 1 }),
});
export type Invitation = Type.Static<typeof invitation>;

const beginning = 'kluster-invitation-';

export function invitationText(given: Invitation): string {
  return beginning + Buffer.from(JSON.stringify(given)).toString('base64url');
}

/** @throws KlusterError invitation_refused */
export function parseInvitation(text: string): Invitation {
  const refused = new KlusterError(
    'invitation_refused',
    'This is not a complete invitation. An invitation is one line that begins with ' + beginning,
  );
  if (!text.startsWith(beginning)) throw refused;
  let parsed: unknown;
  try {
    parsed = JSON.parse(Buffer.from(text.slice(beginning.length), 'base64url').toString('utf8'));
  } catch {
    throw refused;
  }
  if (!Value.Check(invitation, parsed)) throw refused;
  return parsed;
}

const proofOf = (secret: string, id: string, key: string): string =>
  createHmac('sha256', secret).update(`kluster-join-1\n${id}\n${key}`).digest('base64url');

const exported = (key: KeyObject): string =>
  key.export({ type: 'spki', format: 'der' }).toString('base64url');

function agreed(own: KeyObject, other: string, secret: string): string {
  const publicKey = createPublicKey({ key: Buffer.from(other, 'base64url'), type: 'spki', format: 'der' });
  return `${secret}.${diffieHellman({ privateKey: own, publicKey }).toString('base64url')}`;
}

/** The request of the invited machine, and a function that decrypts the answer. */
export function askToJoin({ id, secret }: Invitation): {
  readonly request: JoinRequest;
  readonly open: (answer: JoinAnswer) => string;
} {
  const { publicKey, privateKey } = generateKeyPairSync('x25519');
  const key = exported(publicKey);
  return {
    request: { invitation: id, key, proof: proofOf(secret, id, key) },
    open: (answer) => unseal(agreed(privateKey, answer.key, secret), 'join-answer', answer.sealed),
  };
}

export function hasValidProof({ invitation: id, key, proof }: JoinRequest, secret: string): boolean {
  const expected = Buffer.from(proofOf(secret, id, key));
  const given = Buffer.from(proof);
  return expected.length === given.length && timingSafeEqual(expected, given);
}

/** Encrypts the answer for a request with a valid proof. */
export function answerJoin(request: JoinRequest, secret: string, text: string): JoinAnswer {
  const { publicKey, privateKey } = generateKeyPairSync('x25519');
  return {
    key: exported(publicKey),
    sealed: seal(agreed(privateKey, request.key, secret), 'join-answer', text),
  };
}
