import { describe, expect, it } from 'vitest';
import {
  answerJoin,
  askToJoin,
  invitationText,
  hasValidProof,
  parseInvitation,
} from '../../../src/base/core/api/join-exchange.ts';

const invitation = { id: 'one', secret: 'a secret of the invitation', urls: ['http://10.0.0.1:35001'] };

describe('the exchange between a joining machine and the managers', () => {
  it('decrypts the answer for the sender of the request', () => {
    const { request, open } = askToJoin(parseInvitation(invitationText(invitation)));
    expect(hasValidProof(request, invitation.secret)).toBe(true);
    expect(open(answerJoin(request, invitation.secret, 'all secrets'))).toBe('all secrets');
  });

  it('refuses a changed request, and the proof of another invitation', () => {
    const { request } = askToJoin(invitation);
    expect(hasValidProof(request, 'another secret')).toBe(false);
    expect(hasValidProof({ ...request, key: askToJoin(invitation).request.key }, invitation.secret)).toBe(
      false,
    );
    expect(hasValidProof({ ...request, proof: '' }, invitation.secret)).toBe(false);
  });

  it('does not decrypt the answer to another request', () => {
    const [one, other] = [askToJoin(invitation), askToJoin(invitation)];
    const answer = answerJoin(one.request, invitation.secret, 'all secrets');
    expect(() => other.open(answer)).toThrow();
  });

  it.each(['', 'hello', invitationText(invitation).slice(0, -9), 'kluster-invitation-e30'])(
    'refuses %j as an invitation',
    (text) => {
      expect(() => parseInvitation(text)).toThrow(/not a complete invitation/);
    },
  );
});
