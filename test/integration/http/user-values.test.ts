import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { hidden } from '../../../src/base/core/user-values.ts';
import { jobErrorOf } from '../../../src/control/jobs/job-run.ts';
import type { AnyMission } from '../../../src/control/jobs/mission.ts';
import { jobPart } from '../../../src/control/missions/attachment-parts.ts';
import {
  sampleMission,
  sampleQuery,
  startTestServer,
  type TestServer,
} from '../../support/api/http-server.ts';

const token = 'correct-horse-battery';
const request = { job_type: 'create_sample', paras: { shards: 1 } };
const mission: AnyMission<unknown> = {
  ...sampleMission,
  attachment: (job) => ({ error_info: jobPart(job, () => true).errorInfo }),
};

let server: TestServer;
let admin: ManagerClient;
let viewerToken: string;

beforeEach(async () => {
  server = await startTestServer({
    missions: [mission],
    immediateJobs: [sampleQuery, { ...sampleQuery, jobType: 'rename_sample', changes: true }],
    config: { access: { bind: '127.0.5.1', tokens: [{ name: 'ops', token }] }, closeDeadlineMs: 500 },
  });
  admin = new ManagerClient({ url: server.url, token });
  viewerToken = (await admin.createToken({ name: 'reader', role: 'viewer' })).token;
});
afterEach(() => server.close());

async function ask(bearer: string, path: string, body?: object): Promise<string> {
  const reply = await fetch(server.url + path, {
    headers: { authorization: `Bearer ${bearer}`, 'content-type': 'application/json' },
    ...(body !== undefined && { method: 'POST', body: JSON.stringify(body) }),
  });
  return reply.text();
}

describe('a job that has failed because of a row', () => {
  const key = 'ann$&@example.com';
  const message = `Duplicate entry ${hidden}`;
  const whole = `Duplicate entry ${key}`;
  const status = (bearer: string) =>
    ask(bearer, '/HttpService/Emit', { job_type: 'get_status', job_id: '1' });

  beforeEach(async () => {
    await admin.submit(request);
    const error = jobErrorOf(
      new KlusterError('engine_sql', `copy: ${message}`, { userValues: [key] }),
      String,
    );
    const step = { path: 'root/copy', title: 'copy', attempt: 1, weight: 1, startedAt: null, endedAt: null };
    server.jobs.change(1, {
      status: 'failed',
      phase: 'ended',
      endedAt: new Date(),
      error,
      steps: [{ ...step, state: 'failed', output: undefined, reason: message }],
    });
  });

  it.each(['/jobs', '/jobs/1', '/jobs/1/events'])('has the key in %s, but not for viewers', async (path) => {
    expect(await ask(token, `/api/v1${path}`)).toContain(whole);
    const seen = await ask(viewerToken, `/api/v1${path}`);
    expect(seen).toContain(message);
    expect(seen).not.toMatch(/example\.com|user_values/);
  });

  it('has a status of seven keys for each role, whoever has asked before', async () => {
    for (const bearer of [token, viewerToken, token]) {
      const text = await status(bearer);
      expect(text.includes(key)).toBe(bearer === token);
      expect(Object.keys(JSON.parse(text) as object)).toHaveLength(7);
    }
  });

  it('tells operators the reason of its step', async () => {
    expect((await admin.job(1)).steps).toMatchObject([{ reason: whole }]);
  });

  it('tells operators the reason in the attachment, which consoles show', async () => {
    expect(JSON.parse(await status(token))).toMatchObject({ attachment: { error_info: whole } });
  });
});

describe('the audit log', () => {
  const newest = async (): Promise<string> => JSON.stringify(await admin.auditEntries(1));

  it('shows the parameters that were used, also beside one called user_values', async () => {
    await admin.submit({ job_type: 'rename_sample', paras: { name: hidden, user_values: ['other'] } });
    expect(await admin.auditEntries(1)).toMatchObject([{ paras: { name: hidden } }]);
  });

  it('has no token that was given in the place of its name', async () => {
    await ask(token, `/api/v1/tokens/${viewerToken}/revoke`, {});
    expect(await newest()).toContain('revoke');
    expect.soft(await newest()).not.toContain(viewerToken);
    expect(server.log()).not.toContain(viewerToken);
  });

  it('has no token that was given as user_name', async () => {
    await ask(token, '/api/v1/jobs', { ...request, user_name: viewerToken });
    expect(await newest()).not.toContain(viewerToken);
  });

  it('limits an entry with many short members, and keeps its parameters', async () => {
    const padding = Object.fromEntries(
      Array.from({ length: 80_000 }, (_, index) => [`m${String(index)}`, 0]),
    );
    await ask(viewerToken, '/api/v1/jobs', { ...request, paras: { ...padding, shards: 7 } });
    const entry = await newest();
    expect(entry.includes('"shards":7')).toBe(true);
    expect(entry.length).toBeLessThan(300_000);
  });

  it('has one entry for a change, and none for a preview or a query', async () => {
    const before = (await admin.auditEntries(100)).length;
    await ask(token, '/api/v1/jobs?preview=true', request);
    await ask(token, '/HttpService/Emit', { job_type: 'get_sample', paras: { name: 'broken' } });
    await ask(token, '/api/v1/jobs?preview=no', request);
    expect(await admin.auditEntries(100)).toHaveLength(before + 1);
  });
});
