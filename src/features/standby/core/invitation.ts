import Value from 'typebox/value';
import { invitationIn } from '../../../base/core/wrapped-invitation.ts';
import { PeerAccess } from '../../../base/core/pairs/peer.ts';

/** Stands in place of the name of a pair in the calls of a cluster that is not in the pair yet. */
export const invited = 'invited';

const prefix = 'kluster-standby-1.';

export const invitationText = (access: PeerAccess): string =>
  prefix + Buffer.from(JSON.stringify(access)).toString('base64url');

/** Undefined if the text is no invitation. Mails and terminals may have broken it into lines. */
export function parseInvitation(text: string): PeerAccess | undefined {
  const whole = invitationIn(text);
  if (whole?.startsWith(prefix) !== true) return undefined;
  const access: unknown = JSON.parse(Buffer.from(whole.slice(prefix.length), 'base64url').toString());
  return Value.Check(PeerAccess, access) && access.pair === invited ? access : undefined;
}
