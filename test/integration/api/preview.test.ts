import { userInfo } from 'node:os';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { includesRole, roles } from '../../../src/base/core/api/roles.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../src/base/core/model.ts';
import type { JobRequestJson, PlanJson, PreviewJson } from '../../../src/base/core/api/rest-types.ts';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import { immediateJobs, missions } from '../../../src/main/job-types.ts';
import type { SweepState } from '../../chaos/support/mission-case.ts';
import { missionCases, testedElsewhere } from '../../chaos/support/mission-cases.ts';
import {
  foreignRequests,
  operationsOf,
  requestFor,
  type KnownCluster,
} from '../../support/api/foreign-requests.ts';
import { anyBody, pathFor, roleFor } from '../../support/api/rights.ts';
import { TestInstallation } from '../../support/installation.ts';
import { onMetadata } from '../../support/nothing-left.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const network = '127.0.81';

let installation: TestInstallation;
let state: SweepState;

beforeAll(async () => {
  // With tokens in the configuration, metrics are not open to everybody on the machine.
  const access = {
    tokens: [{ name: 'ops', token: 'correct-horse-battery' }],
    localUsers: [userInfo().username],
  };
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 3, access });
  await installation.done('create_cluster', {
    ha_mode: 'rbr',
    shards: '1',
    nodes: '3',
    comps: '1',
    dbcfg: '1',
  });
  const [cluster = null] = await installation.client.clusters();
  state = { cluster, other: null, machines: installation.machines, lastDone: () => 1, metadata: [] };
});
afterAll(async () => {
  await installation.close();
});

/** Checksums of all tables, except those that the running manager changes by itself. */
async function checksums(): Promise<ReadonlyMap<string, unknown>> {
  return onMetadata(installation, async (session) => {
    const tables = await session.query(
      `SELECT TABLE_NAME AS name FROM information_schema.TABLES
       WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME NOT IN ('kluster_events', 'kluster_all_ddl_progress', 'kluster_all_members', 'kluster_all_leases', 'kluster_compute_variables') ORDER BY TABLE_NAME`,
    );
    const names = tables.map(({ name }) => `\`${String(name)}\``).join(', ');
    const rows = await session.query(`CHECKSUM TABLE ${names}`);
    return new Map(rows.map((row) => [String(row['Table']), row['Checksum']]));
  });
}

const stepCount = (plan: PlanJson): number =>
  plan.kind === 'step'
    ? 1
    : plan.kind === 'point_of_no_return'
      ? 0
      : plan.steps.reduce((sum, step) => sum + stepCount(step), 0);

it('every type of job has a preview, which changes no row', async () => {
  const before = await checksums();
  const planned = new Set<string>();
  const refused = new Map<string, string>();
  for (const { jobType, part, name, paras } of missionCases) {
    if (['mgr', 'metadata', 'proxies'].includes(part) || name === 'control_instance:start') continue;
    try {
      const preview = await installation.client.preview({ job_type: jobType, paras: paras(state) });
      expect(preview.plan, name).not.toBeNull();
      if (preview.plan !== null && stepCount(preview.plan) > 0) planned.add(jobType);
    } catch (error) {
      if (!(error instanceof KlusterError)) throw error;
      refused.set(jobType, `${error.kind}: ${error.message}`);
    }
  }
  expect(await checksums()).toEqual(before);
  const known = new Set([...planned, ...refused.keys()]);
  const others = missions.map(({ jobType }) => jobType).filter((type) => !known.has(type));
  expect(others.toSorted()).toEqual(testedElsewhere.toSorted());
  // The other job types need something that is missing here: a backup, a table, an unregistered machine.
  expect([...planned]).toEqual(
    expect.arrayContaining([
      'create_cluster',
      'delete_cluster',
      'add_shards',
      'add_nodes',
      'add_comps',
      'manual_switch',
      'rebuild_node',
    ]),
  );
  expect([...refused.values()].filter((reason) => reason.startsWith('internal'))).toEqual([]);
});

it('a preview names machines and steps, in groups, and the job then has the same plan', async () => {
  const paras = { cluster_id: String(state.cluster?.cluster_id), comps: '1' };
  const preview: PreviewJson = await installation.client.preview({ job_type: 'add_comps', paras });
  expect(preview).toMatchObject({ job_type: 'add_comps', waiting_for: [], expected_seconds: null });
  expect(JSON.stringify(preview.plan)).toContain(network);
  const job = await installation.done('add_comps', paras);
  expect(job.plan).toEqual(preview.plan);
  const again = await installation.client.preview({ job_type: 'add_comps', paras });
  expect(again.expected_seconds).toBeGreaterThan(0);
});

it('a refused preview has the same reasons as the job', async () => {
  const request = { job_type: 'create_cluster', paras: { shards: '0', nodes: '3', comps: 'x' } };
  const refusal = await installation.client.preview(request).catch((error: unknown) => error);
  const submitted = await installation.client.submit(request).catch((error: unknown) => error);
  expect(refusal).toBeInstanceOf(KlusterError);
  expect(refusal).toEqual(submitted);
});

describe('a token for one cluster', () => {
  let own: KnownCluster;
  let foreign: KnownCluster;
  let token: string;
  let limited: ManagerClient;

  beforeAll(async () => {
    const single = { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '1', dbcfg: '1' };
    const created = await installation.done('create_cluster', { ...single, nick_name: 'own' });
    const id = String(state.cluster?.cluster_id);
    const period = { cluster_id: id, time_period_str: '02:00:00-03:00:00' };
    const changed = await installation.done('update_cluster_coldback_time_period', period);
    const known = async (name: string, job: number): Promise<KnownCluster> => ({
      ...(await installation.client.cluster(name)),
      job,
    });
    own = await known('own', created.job_id);
    foreign = await known(id, changed.job_id);
    const request = { name: 'limited', role: 'operator', clusters: ['own'] } as const;
    const answer = await installation.client.createToken(request);
    expect(answer.clusters).toEqual([own.cluster_id]);
    ({ token } = answer);
    limited = new ManagerClient({ url: installation.url, token });
  });

  const call = (method: string, path: string, body?: object, by = token): Promise<Response> =>
    fetch(installation.url + path, {
      method,
      headers: { authorization: `Bearer ${by}`, 'content-type': 'application/json' },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });

  /** The text of an answer. A stream of events is read up to the first silence after them. */
  async function textOf(answer: Response): Promise<string> {
    if (answer.headers.get('content-type')?.startsWith('text/event-stream') !== true) return answer.text();
    let text = '';
    for await (const chunk of answer.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      text += chunk;
      if (text.split('event: beat').length > 2) break;
    }
    return text;
  }

  function expectNothingForeign(text: string, what: string): void {
    const nodes = [...foreign.shards.flatMap((shard) => shard.nodes), ...foreign.comps];
    const signs = [foreign.cluster_name, `"cluster_id":${String(foreign.cluster_id)},`];
    for (const sign of [...signs, ...nodes.map(({ port }) => `"port":${String(port)},`)])
      expect(text.includes(sign), `${what} shows ${sign}`).toBe(false);
  }

  async function unchanged(work: () => Promise<void>): Promise<void> {
    const rows = async () => [...(await checksums())].filter(([table]) => !table.endsWith('kluster_audit'));
    const before = await rows();
    await work();
    expect(await rows()).toEqual(before);
  }

  async function refused(request: JobRequestJson): Promise<KlusterError> {
    const what = `${request.job_type} ${JSON.stringify(request.paras)}`;
    const error: unknown = await limited.submit(request).catch((thrown: unknown) => thrown);
    if (!(error instanceof KlusterError)) throw new Error(`${what} is not refused: ${JSON.stringify(error)}`);
    expectNothingForeign(error.message, what);
    return error;
  }

  it('changes and shows nothing of other clusters, with any job type', async () => {
    await unchanged(async () => {
      for (const jobType of [...missions, ...immediateJobs]) {
        const [foreignOnly, ...mixed] = foreignRequests(jobType, { own, foreign });
        const { jobType: job_type } = jobType;
        const request = { job_type, paras: foreignOnly };
        const kind = expect.stringMatching(/^forbidden$|^cluster_not_found$/);
        expect(await refused(request), job_type).toMatchObject({ kind });
        await expect(limited.preview(request), job_type).rejects.toMatchObject({ kind });
        const emitted = await (await call('POST', '/HttpService/Emit', request)).json();
        expect(emitted, job_type).toMatchObject({ status: 'failed', attachment: null });
        await Promise.all(mixed.map((paras) => refused({ job_type, paras })));
      }
    });
  }, 60_000);

  it('changes and shows nothing of other clusters, with any path of the API', async () => {
    const document: unknown = await (await call('GET', '/api/openapi.json')).json();
    const operations = operationsOf(document);
    expect(operations.length).toBeGreaterThan(20);
    await unchanged(async () => {
      for (const [method, template] of operations) {
        // Its job types are tested above.
        if (method === 'POST' && ['/api/v1/jobs', '/HttpService/Emit'].includes(template)) continue;
        const path = template
          .replace('{id}', String(foreign.job))
          .replace('{name}', String(foreign.cluster_id));
        for (const query of ['?after=0', `?after=0&cluster=${String(foreign.cluster_id)}`]) {
          const answer = await call(method, path + query, method === 'GET' ? undefined : {});
          expectNothingForeign(await textOf(answer), `${method} ${path}${query}`);
          if (path !== template || method !== 'GET')
            expect([path, answer.status >= 400 || path.includes('/session')]).toEqual([path, true]);
        }
      }
    });
  }, 60_000);

  it.each([...roles, 'operator of another cluster'] as const)(
    'every job type and route checks the rights of the %s, and audits each change',
    async (who) => {
      const isLimited = who === 'operator of another cluster';
      const role = isLimited ? 'operator' : who;
      const by = isLimited ? token : (await installation.client.createToken({ name: role, role })).token;
      const newest = async () => (await installation.client.auditEntries(1))[0]?.id ?? 0;
      let last = await newest();
      const outcomeOf = async (method: string, path: string, body?: object) => {
        const before = last;
        const answer = await call(method, path, body, by);
        await answer.body?.cancel();
        const isRefused = answer.status === 403 || (isLimited && answer.status === 404);
        last = await newest();
        return { isRefused, entries: last - before };
      };
      for (const type of [...missions, ...immediateJobs]) {
        const changes = !('changes' in type) || type.changes;
        const isRefused = isLimited || (changes && role === 'viewer');
        const request = { job_type: type.jobType, paras: requestFor(type, () => foreign) };
        // What is allowed must not start.
        const body = isRefused ? request : { ...request, paras: 'none' };
        expect(await outcomeOf('POST', '/api/v1/jobs', body), type.jobType).toEqual({
          isRefused,
          entries: Number(changes),
        });
        if (role === 'viewer')
          expect(await outcomeOf('POST', '/api/v1/jobs?preview=true', body), type.jobType).toMatchObject({
            isRefused,
          });
        expect(await outcomeOf('POST', '/HttpService/Emit', body), type.jobType).toMatchObject({
          entries: Number(changes),
        });
      }
      for (const [method, template] of operationsOf(await (await call('GET', '/api/openapi.json')).json())) {
        if (['POST /api/v1/jobs', 'POST /HttpService/Emit'].includes(`${method} ${template}`)) continue;
        const needed = roleFor(method, template);
        // The lists that such a token may read have their own test.
        if (isLimited && needed === 'viewer' && !template.includes('{')) continue;
        const path = pathFor(template, foreign.cluster_id);
        expect
          .soft(await outcomeOf(method, path, method === 'GET' ? undefined : anyBody), path)
          .toMatchObject({
            // A transaction belongs to the caller who has begun it, not to a cluster.
            isRefused: (isLimited && !path.includes('/transactions/')) || !includesRole(role, needed),
            ...(method !== 'GET' && { entries: 1 }),
          });
      }
    },
    400_000,
  );

  it('shows the figures of its nodes and their machines, and of no others', async () => {
    const addresses = ({ comps }: KnownCluster) => comps.map(colonAddress);
    const [machine = ''] = own.comps.map(({ hostaddr }) => hostaddr);
    const nodes = [...addresses(own), machine];
    const series = await limited.series({ nodes, figures: ['cpu'], points: 10 });
    expect(series.nodes.map(({ node }) => node)).toEqual(nodes);
    for (const other of [...addresses(foreign), '192.0.2.1']) {
      const refusal = { kind: 'cluster_not_found', message: expect.stringContaining(other) };
      await expect(limited.series({ nodes: [...nodes, other] })).rejects.toMatchObject(refusal);
      const live = await call('GET', `/api/v1/series/live?node=${other}`);
      expect([live.status, await live.text()]).toEqual([404, expect.stringContaining('only for cluster')]);
    }
  });

  it('works for its own cluster, and queries show nothing of others', async () => {
    for (const query of immediateJobs.filter(({ changes }) => !changes)) {
      const { jobType: job_type } = query;
      const answer = await call('POST', '/HttpService/Emit', {
        job_type,
        paras: requestFor(query, () => own),
      });
      expectNothingForeign(await answer.text(), job_type);
    }
    expect((await limited.clusters()).map(({ nick_name }) => nick_name)).toEqual(['own']);
    const signedIn = await call('POST', '/api/v1/session', { token });
    const cookie = signedIn.headers.getSetCookie()[0]?.split(';')[0] ?? '';
    const inBrowser = await fetch(`${installation.url}/api/v1/clusters`, { headers: { cookie } });
    expect(await inBrowser.json()).toEqual({ clusters: await limited.clusters() });
    expect((await limited.topology()).clusters.map(({ nick_name }) => nick_name)).toEqual(['own']);
    expect(await (await call('GET', '/metrics')).text()).toContain(`cluster="${own.cluster_name}"`);
    const paras = { cluster_id: String(own.cluster_id), time_period_str: '01:00:00-02:30:59' };
    const answer = await limited.submit({ job_type: 'update_cluster_coldback_time_period', paras });
    const id = 'job_id' in answer ? answer.job_id : 0;
    for await (const event of limited.watch(id)) if (event.type === 'end') break;
    expect(await limited.job(id)).toMatchObject({ status: 'done', submitted_by: 'limited' });
    expect((await limited.jobs()).jobs.map(({ job_id }) => job_id)).toEqual([id]);
    const history = await limited.history();
    expect(new Set(history.map((event) => event.cluster_id))).toEqual(new Set([own.cluster_id]));
  });
});
