import { describe, expect, it } from 'vitest';
import { withoutSecretForms } from '../../../src/base/core/diagnostics/secret-forms.ts';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import type { Json } from '../../../src/base/core/json.ts';
import { sqlError } from '../../../src/base/engines/sql-error.ts';
import { shownRequest } from '../../../src/control/jobs/secrets.ts';
import { Misfit } from '../../../src/features/standby/agent/follow/steps.ts';
import { newChannelKey } from '../../../src/base/core/pairs/channel-key.ts';
import { invitationText, invited } from '../../../src/features/standby/core/invitation.ts';
import { createParas } from '../../../src/features/standby/missions/create/prepare.ts';

const invitation = invitationText({
  pair: invited,
  cluster: 1,
  secret: 'S'.repeat(43),
  managers: [],
  channel: newChannelKey('a key'),
});
/** A part that encodes the secret. */
const secretPart = invitation.slice(80, 120);

describe('an invitation', () => {
  it.each<readonly [string, Json]>([
    ['in its parameter', { invitation }],
    ['in parameters that are JSON in a text', JSON.stringify({ invitation })],
    ['under a misspelt name', { invite: invitation }],
    ['within master_info', { master_info: { cluster_id: '1', invitation } }],
  ])('is not recorded %s', (_where, paras) => {
    expect(JSON.stringify(shownRequest(createParas, { paras }))).not.toContain(secretPart);
  });

  it('is removed from diagnostics, like that for a machine', () => {
    expect(withoutSecretForms(`There is no cluster ${invitation}`)).not.toContain(secretPart);
  });
});

describe('a change that the standby refuses', () => {
  const value = 'ann@example.com';

  it.each([
    [1062, 'ER_DUP_ENTRY', '23000', `Duplicate entry '${value}' for key 'people.PRIMARY'`],
    [1292, 'ER_TRUNCATED_WRONG_VALUE', '22007', `Truncated incorrect DOUBLE value: '${value}'`],
    [1064, 'ER_PARSE_ERROR', '42000', `You have an error in your SQL syntax near 'DEFAULT '${value}''`],
  ])('is reported without the value of error %i', (errno, code, sqlState, message) => {
    const refusal = sqlError(
      'mysql',
      'statement',
      Object.assign(new Error(message), { errno, code, sqlState }),
    );
    expect(errorText(new Misfit(1, refusal))).not.toContain(value);
  });
});
