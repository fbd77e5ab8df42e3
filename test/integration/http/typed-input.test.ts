import Type from 'typebox';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { identifier } from '../../../src/base/core/parameters/fields.ts';
import { defineImmediateJob } from '../../../src/control/jobs/immediate.ts';
import { startTestServer, topologyStub, type TestServer } from '../../support/api/http-server.ts';

const id = identifier({ description: 'An id.', codes: { invalid: 70_005 } });
const echo = defineImmediateJob<unknown>()({
  jobType: 'echo',
  aliases: [],
  touches: 'named clusters',
  summary: 'Return the parameters',
  paras: Type.Object({ cluster_id: id, shard_id: id }),
  example: {},
  changes: false,
  answer: async (_services, paras) => paras,
});

const token = 'a-token-of-a-test-0123456789-0123456789';
const cluster = (number: number, nickName: string) => ({
  id: number,
  name: `cluster_${String(number)}`,
  nickName,
  isDeleted: false,
  shards: [{ id: number * 10, name: 'shard_1' }],
  comps: [],
});
const asked: number[] = [];
let server: TestServer;
beforeAll(async () => {
  server = await startTestServer({
    immediateJobs: [echo],
    namedClusters: async () => [cluster(1, 'payroll'), cluster(2, 'my shop')],
    clustersNamed: async () => [2],
    tokens: {
      find: async () => ({ name: 'shop', role: 'operator', clusters: [2] }),
      list: async () => [],
      create: async () => undefined,
      revoke: async () => undefined,
    },
    topology: {
      ...topologyStub,
      tables: (wanted, signal) => {
        asked.push(wanted.cluster);
        return topologyStub.tables(wanted, signal);
      },
    },
  });
});
afterAll(() => server.close());

async function post(path: string, body: object, headers = {}): Promise<unknown> {
  const init = {
    method: 'POST',
    body: JSON.stringify(body),
    headers: { 'content-type': 'application/json', ...headers },
  };
  return (await fetch(`${server.url}${path}`, init)).json();
}

const named = { job_type: 'echo', paras: { cluster_id: 'my shop', shard_id: 'shard_1' } };

test.each([
  'application/json; utf-8',
  'application/json;charset = utf-8',
  'Application/JSON ; charset:utf-8',
])('the content type %s is JSON', async (type) => {
  for (const path of ['/HttpService/Emit', '/api/v1/jobs'])
    expect(await post(path, named, { 'content-type': type })).toMatchObject({
      attachment: { cluster_id: 2 },
    });
});

test.each(['/HttpService/Emit', '/api/v1/jobs'])('%s takes names for ids', async (path) => {
  expect(await post(path, named)).toMatchObject({ attachment: { cluster_id: 2, shard_id: 20 } });
});

test('routes take names and words for yes', async () => {
  expect(await post('/api/v1/jobs?preview=yes', named)).toMatchObject({
    paras: { cluster_id: 2 },
    plan: null,
  });
  expect((await fetch(`${server.url}/api/v1/clusters/my%20shop/tables`)).status).toBe(200);
  expect(asked).toEqual([2]);
  expect((await fetch(`${server.url}/api/v1/jobs?cluster=nothing`)).status).toBe(404);
});

test('a token expires after a duration with a unit', async () => {
  const body = { name: 'ci', role: 'viewer' };
  expect(await post('/api/v1/tokens', { ...body, days: '2w' })).toMatchObject({
    expires_at: expect.any(String),
  });
  expect(await post('/api/v1/tokens', { ...body, days: '5h' })).toMatchObject({
    detail: expect.stringContaining('whole number of days'),
  });
});

test('a token for one cluster learns no names of others', async () => {
  const headers = { authorization: `Bearer ${token}` };
  const refusal = await post(
    '/api/v1/jobs',
    { ...named, paras: { cluster_id: 'payroll', shard_id: 10 } },
    headers,
  );
  expect(refusal).toMatchObject({
    violations: [{ rule: 'must be the id or the name of a cluster: my shop (id 2)' }],
  });
  expect(await post('/api/v1/jobs', named, headers)).toMatchObject({ status: 'done' });
});
