import { expect, test } from 'vitest';
import { invitationIn } from '../../../src/base/core/wrapped-invitation.ts';

const whole = `kluster-machine-${Buffer.from(JSON.stringify({ key: 'x'.repeat(90) })).toString('base64url')}`;

test.each([
  ['at the end of a sentence', `Please use ${whole}.`],
  ['in the backticks of a chat', `\`${whole}\``],
  ['in the reply of the API', JSON.stringify({ invitation: whole })],
  ['in angle brackets', `<${whole}>`],
  ['with a space that does not break', `${whole.slice(0, 50)}\u00A0${whole.slice(50)}`],
  ['after one that was cut off', `> ${whole.slice(0, 40)}\nHere is all of it\n${whole}`],
])('an invitation is found %s', (_, text) => {
  expect(invitationIn(text)).toBe(whole);
});
