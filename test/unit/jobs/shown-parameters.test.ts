import { expect, test } from 'vitest';
import { errorText, KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { checkParas } from '../../../src/features/imports/missions/parameters.ts';
import { shownParas, shownRequest } from '../../../src/control/jobs/secrets.ts';
import { admittedRequest } from '../../../src/control/jobs/submission.ts';
import { setClusterVariableParas } from '../../../src/control/missions/set-cluster-variable/parameters.ts';
import { sampleMission } from '../../support/api/http-server.ts';

test.each([
  ['plpgsql.variable_conflict', 'use_column'],
  ['validate_password.length', '12'],
  ['password_encryption', 'scram-sha-256'],
])("records have the value of the server's setting %s", (variable, value) => {
  expect(shownParas(setClusterVariableParas, { variable, value })).toEqual({ variable, value });
});

test('records have a name with a colon and an @', () => {
  const paras = { shards: 1, nick_name: 'team:shop@eu' };
  expect(shownParas(sampleMission.paras, paras)).toEqual(paras);
});

test('a source beside `paras` is not stored', () => {
  const request = { job_type: 'check_import', from: 'h:5432:shop:u:Zk3Pw7', paras: {} };
  expect(JSON.stringify(shownRequest(checkParas, request))).not.toContain('Zk3Pw7');
});

test('a refusal at the admission repeats no secret that a server has quoted', async () => {
  const admit = () => Promise.reject(new KlusterError('engine_sql', 'the server refuses Zk3Pw7Xq9'));
  const paras = { shards: 1, computer_password: 'Zk3Pw7Xq9' };
  expect(await admittedRequest({ ...sampleMission, admit }, {}, paras).catch(errorText)).toBe(
    'the server refuses ********',
  );
});

test('an admission that times out is no internal error', async () => {
  const admit = () =>
    Promise.reject(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
  await expect(admittedRequest({ ...sampleMission, admit }, {}, { shards: 1 })).rejects.toMatchObject({
    kind: 'admission_deadline',
  });
});
