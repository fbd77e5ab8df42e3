import { describe, expect, it } from 'vitest';
import { ManagerClient } from '../../../src/base/client/index.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import type { Role } from '../../../src/base/core/api/roles.ts';
import { whenAborted } from '../../../src/base/core/timing.ts';
import { startTestServer } from '../../support/api/http-server.ts';
import { noEvents } from '../../support/fakes/no-events.ts';

describe('with tokens', () => {
  const token = 'correct-horse-battery';

  it('requires a token except for the health check, and records its name', async () => {
    const guarded = await startTestServer({
      config: { access: { bind: '127.0.5.1', tokens: [{ name: 'ops', token }] } },
    });
    try {
      const paths = ['/api/v1/jobs', '/api/v1/status', '/metrics', '/api/openapi.json', '/nothing'];
      for (const path of paths) {
        const response = await fetch(`${guarded.url}${path}`);
        expect([path, response.status]).toEqual([path, 401]);
        expect(response.headers.get('www-authenticate')).toContain('Bearer');
      }
      expect((await fetch(`${guarded.url}/healthz`)).status).toBe(200);
      const emit = await fetch(`${guarded.url}/HttpService/Emit`, {
        method: 'POST',
        body: '{"job_type":"get_sample"}',
      });
      expect(emit.status).toBe(200);
      expect(await emit.json()).toMatchObject({ status: 'failed', attachment: null, job_id: '' });

      const known = new ManagerClient({ url: guarded.url, token });
      expect(await known.submit({ job_type: 'create_sample', paras: { shards: 1 } })).toMatchObject({
        user_name: 'ops',
        submitted_by: 'ops',
      });
      const request = { job_type: 'create_sample', paras: { shards: 1 }, user_name: 'super_dba' };
      expect(await known.submit(request)).toMatchObject({ user_name: 'super_dba', submitted_by: 'ops' });
      await expect(new ManagerClient({ url: guarded.url, token: 'wrong' }).jobs()).rejects.toMatchObject({
        kind: 'unauthorized',
      });
      expect(guarded.log()).not.toContain(token);
      expect(guarded.log()).not.toContain('wrong');
    } finally {
      await guarded.close();
    }
  });

  it('allows each token what its role permits, until it is revoked', async () => {
    const guarded = await startTestServer({
      config: { access: { bind: '127.0.5.1', tokens: [{ name: 'ops', token }] } },
    });
    try {
      const admin = new ManagerClient({ url: guarded.url, token });
      const holder = async (role: Role): Promise<ManagerClient> => {
        const created = await admin.createToken({ name: `the-${role}`, role, days: 1 });
        expect(created).toMatchObject({ name: `the-${role}`, role, created_by: 'ops' });
        return new ManagerClient({ url: guarded.url, token: created.token });
      };
      const viewer = await holder('viewer');
      const operator = await holder('operator');
      const change = { job_type: 'create_sample', paras: { shards: 1 } };
      expect(await viewer.submit({ job_type: 'get_sample' })).toMatchObject({ status: 'done' });
      await expect(viewer.submit(change)).rejects.toMatchObject({
        kind: 'forbidden',
        message: expect.stringContaining('the-viewer has the role viewer'),
      });
      const job = await operator.submit(change);
      expect(job).toMatchObject({ submitted_by: 'the-operator' });
      const id = 'job_id' in job ? job.job_id : 0;
      await expect(viewer.cancel(id)).rejects.toMatchObject({ kind: 'forbidden' });
      await expect(viewer.retry(id)).rejects.toMatchObject({ kind: 'forbidden' });
      await expect(operator.tokens()).rejects.toMatchObject({ kind: 'forbidden' });
      await expect(operator.createToken({ name: 'me', role: 'admin' })).rejects.toMatchObject({
        kind: 'forbidden',
      });
      await expect(operator.revokeToken('the-viewer')).rejects.toMatchObject({ kind: 'forbidden' });
      await expect(admin.createToken({ name: 'ops', role: 'viewer' })).rejects.toMatchObject({
        kind: 'token_name_taken',
      });
      await expect(admin.createToken({ name: 'me', role: 'admin', clusters: ['1'] })).rejects.toThrow(
        /needs the role viewer or operator/,
      );
      expect((await admin.tokens()).map(({ name }) => name)).toEqual(['the-viewer', 'the-operator']);
      await admin.revokeToken('the-viewer');
      await expect(viewer.status()).rejects.toMatchObject({ kind: 'unauthorized' });
    } finally {
      await guarded.close();
    }
  });

  it('ends the streams of a revoked token', async () => {
    const guarded = await startTestServer({
      config: { access: { bind: '127.0.5.1', tokens: [{ name: 'ops', token }] } },
      events: {
        ...noEvents,
        // eslint-disable-next-line require-yield
        async *follow(_after, signal) {
          await new Promise<void>((resolve) => {
            whenAborted(signal, resolve);
          });
        },
      },
    });
    try {
      const admin = new ManagerClient({ url: guarded.url, token });
      const eve = await admin.createToken({ name: 'eve', role: 'viewer' });
      const headers = { authorization: `Bearer ${eve.token}` };
      const stream = await fetch(`${guarded.url}/api/v1/events`, { headers });
      expect(stream.status).toBe(200);
      await admin.revokeToken('eve');
      expect(await stream.text()).toContain('event: beat');
    } finally {
      await guarded.close();
    }
  });

  it('allows browsers to sign in with a token, as long as it is valid', async () => {
    const guarded = await startTestServer({
      config: { access: { bind: '127.0.5.1', tokens: [{ name: 'ops', token }] } },
    });
    try {
      const admin = new ManagerClient({ url: guarded.url, token });
      const eve = await admin.createToken({ name: 'eve', role: 'viewer' });
      const post = (path: string, body: object, cookie = ''): Promise<Response> =>
        fetch(`${guarded.url}/api/v1${path}`, {
          method: 'POST',
          headers: { 'content-type': 'application/json', cookie },
          body: JSON.stringify(body),
        });
      const signedIn = await post('/session', { token: eve.token });
      const [cookie = ''] = signedIn.headers.getSetCookie()[0]?.split(';') ?? [];
      const change = { job_type: 'create_sample', paras: { shards: 1 } };
      expect((await post('/jobs', { job_type: 'get_sample' }, cookie)).status).toBe(200);
      expect((await post('/jobs', change, cookie)).status).toBe(403);
      expect((await post('/session/code', {}, cookie)).status).toBe(403);
      await admin.revokeToken('eve');
      expect((await post('/jobs', { job_type: 'get_sample' }, cookie)).status).toBe(401);
    } finally {
      await guarded.close();
    }
  });

  it('records who has requested a change, also if it is refused, but no queries', async () => {
    const guarded = await startTestServer({
      config: { access: { bind: '127.0.5.1', tokens: [{ name: 'ops', token }] } },
    });
    try {
      const admin = new ManagerClient({ url: guarded.url, token });
      const eve = await admin.createToken({ name: 'eve', role: 'viewer' });
      const paras = { shards: 1, computer_password: 'An0ther-Secret' };
      const emitted = (jobType: string): Promise<Response> =>
        fetch(`${guarded.url}/HttpService/Emit`, {
          method: 'POST',
          headers: { authorization: `Bearer ${eve.token}` },
          body: JSON.stringify({ job_type: jobType, user_name: 'boss', paras }),
        });
      const refused: unknown = await (await emitted('create_sample')).json();
      expect(refused).toMatchObject({ status: 'failed', error_info: expect.stringContaining('operator') });
      await emitted('get_sample');
      const job = await admin.submit({ job_type: 'create_sample', paras });
      const shown = { shards: 1, computer_password: '********' };
      expect(await admin.auditEntries(100)).toMatchObject([
        {
          caller: 'ops',
          action: 'create_sample',
          paras: shown,
          job_id: 'job_id' in job && job.job_id,
          error: null,
        },
        { caller: 'eve', role: 'viewer', user_name: 'boss', paras: shown, error: { kind: 'forbidden' } },
        { caller: 'ops', action: 'create a token', paras: { name: 'eve', role: 'viewer' } },
      ]);
      const viewer = new ManagerClient({ url: guarded.url, token: eve.token });
      await expect(viewer.auditEntries(1)).rejects.toMatchObject({ kind: 'forbidden' });
      await expect(viewer.auditVerdict()).rejects.toMatchObject({ kind: 'forbidden' });
    } finally {
      await guarded.close();
    }
  });

  it('refuses to be made open to the network by omission', async () => {
    await expect(startTestServer({ config: { access: { bind: '0.0.0.0' } } })).rejects.toBeInstanceOf(
      KlusterError,
    );
  });
});
