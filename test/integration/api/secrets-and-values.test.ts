import { readFile } from 'node:fs/promises';
import mysql from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import type { TokenRequestJson } from '../../../src/base/core/api/rest-types.ts';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { HostPort } from '../../../src/base/core/model.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { diagnostics, leaks } from '../../support/api/diagnostics-archive.ts';
import { leakingPlaces } from '../../support/api/leaking-places.ts';
import { kluster } from '../../support/command-line.ts';
import { startWebhookReceiver } from '../../support/fakes/webhook-receiver.ts';
import { startSourceServer } from '../../support/import/source-server.ts';
import { TestInstallation } from '../../support/installation.ts';
import { onMetadata } from '../../support/nothing-left.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** Where secrets and the values of applications arrive, and what proxies and poolers let an application do. */

const application = { user: 'shop', password: String.raw`it's "a\b" #1` };

let installation: TestInstallation;
let id: string;
let comp: HostPort;
let storage: HostPort;
let proxy: HostPort;
let viewer: ManagerClient;
let limited: ManagerClient;

function addressOf(node: HostPort | undefined): HostPort {
  if (node === undefined) throw new Error('the cluster is not complete');
  return { hostaddr: node.hostaddr, port: node.port };
}

async function holder(request: TokenRequestJson): Promise<ManagerClient> {
  const { token } = await installation.client.createToken(request);
  return new ManagerClient({ url: installation.url, token });
}

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.161',
    machines: 1,
  });
  const job = await installation.done('create_cluster', {
    ha_mode: 'no_rep',
    shards: '1',
    nodes: '1',
    comps: '1',
    dbcfg: '1',
    install_proxysql: '1',
    computer_user: application.user,
    computer_password: application.password,
  });
  const made = job.attachment?.['cluster_id'];
  if (typeof made !== 'string') throw new Error('create_cluster did not tell the id of the cluster');
  id = made;
  const { comps, shards, proxies } = await installation.client.cluster(id);
  [comp, storage, proxy] = [addressOf(comps[0]), addressOf(shards[0]?.nodes[0]), addressOf(proxies[0])];
  viewer = await holder({ name: 'reader', role: 'viewer' });
  limited = await holder({ name: 'shop', role: 'operator', clusters: [id] });
});
afterAll(() => installation.close());

/** The reply or the refusal, as text. */
const outcome = (client: ManagerClient, jobType: string, paras: JsonObject): Promise<string> =>
  client.submit({ job_type: jobType, paras }).then((reply) => JSON.stringify(reply), errorText);

/** Until the end of the test. */
function set(at: HostPort, variable: string, value: string): Promise<string> {
  onTestFinished(async () => {
    await outcome(limited, 'set_variable', { ...at, variable, value: '' });
  });
  return outcome(limited, 'set_variable', { ...at, variable, value });
}

const onPostgres = (at: HostPort, statement: string) =>
  withPostgres({ ...at, ...application, database: 'postgres' }, AbortSignal.timeout(60_000), (session) =>
    session.query(statement),
  );

describe('variables', () => {
  it('a viewer does not read a password', async () => {
    const variable = 'primary_conninfo';
    await set(comp, variable, 'password=Xq7Lm2Vb9');
    // The server reads its files again a moment after the change.
    for (let round = 0; round < 5; round += 1)
      expect(await outcome(viewer, 'get_variable', { ...comp, variable })).not.toContain('Xq7Lm2Vb9');
  });

  it('a job does not show the password that it has replaced', async () => {
    const variable = 'primary_conninfo';
    await set(comp, variable, 'password=Rt5Nc8Kd3');
    const paras = { cluster_id: id, machine_type: 'computer', variable, value: '' };
    const job = await installation.done('set_cluster_variable', paras);
    expect(JSON.stringify(await viewer.job(job.job_id))).not.toContain('Rt5Nc8Kd3');
    const records = await onMetadata(installation, (session) => session.query('SELECT * FROM kluster_jobs'));
    expect(JSON.stringify(records)).not.toContain('Rt5Nc8Kd3');
  });

  it('quotes and backslashes stay part of a value', async () => {
    const [variable, value] = ['primary_slot_name', String.raw`a\'; SELECT 'b`];
    expect(await set(comp, variable, value)).toContain(value);
  });

  it('a viewer cannot set one, and the attempt is audited', async () => {
    const paras = { ...comp, variable: 'work_mem', value: '8MB' };
    await expect(viewer.submit({ job_type: 'set_variable', paras })).rejects.toMatchObject({
      kind: 'forbidden',
    });
    expect(await installation.client.auditEntries(1)).toMatchObject([
      { caller: 'reader', action: 'set_variable', error: { kind: 'forbidden' } },
    ]);
  });
});

describe('the audit log', () => {
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
  const asText = (more: string): string => `{"cluster_id":${id},"nick_name":"renamed","more":${more}}`;

  it.each<[string, () => JsonObject, string]>([
    ['deep JSON in a text', () => ({ paras: asText(nested(20_000)) }), 'failed'],
    ['deep JSON in a text in a text', () => ({ paras: JSON.stringify(asText(nested(20_000))) }), 'failed'],
    [
      'a deep list in a text',
      () => ({ job_type: 'add_comps', paras: { computer_iplists: nested(20_000) } }),
      'failed',
    ],
    ['a name that is refused before the job type is read', () => ({ user_name: 'a\0b' }), 'failed'],
    ['a megabyte of padding', () => ({ paras: asText(`[${'1e20,'.repeat(200_000)}1]`) }), 'done'],
    ['half of a surrogate pair', () => ({ paras: asText(String.raw`"\ud800\u0000"`) }), 'done'],
  ])('has an entry for a request with %s', async (_, request, status) => {
    const [before] = await installation.client.auditEntries(1);
    const body = JSON.stringify({ job_type: 'rename_cluster', ...request() });
    const reply = await (
      await fetch(`${installation.url}/HttpService/Emit`, { method: 'POST', body })
    ).text();
    expect(reply).toContain(`"status":"${status}"`);
    expect(reply).not.toContain('call stack');
    expect(await installation.client.auditEntries(1)).toMatchObject([{ id: (before?.id ?? 0) + 1 }]);
  });
});

describe('an import', () => {
  it('repeats no source that it could not parse', async () => {
    const sources = [
      'DATABASE_URL=postgres://u:Zk3Pw7@127.0.161.9/shop',
      'jdbc:postgresql://u:Zk3Pw7@127.0.161.9/shop',
      'Host=127.0.161.9;Username=u;Password=Zk3Pw7',
      'postgres://u@127.0.161.9/shop;Pass=Zk3Pw7',
      'postgres://u@127.0.161.9/shop?Zk3Pw7',
      '127.0.161.9:5432:shop:u:Zk3Pw7',
      { url: 'Zk3Pw7' },
    ];
    for (const from of sources) {
      const reply = await outcome(installation.client, 'check_import', { cluster_id: id, from });
      expect(reply).toContain('paras.from is ********');
      expect(reply).not.toContain('Zk3Pw7');
    }
    expect(await leakingPlaces(installation, 'Zk3Pw7')).toEqual([]);
  });

  it('shows the key of a row to operators, and to nobody else', async () => {
    const key = 'ann@example.com';
    const source = await startSourceServer(await scratchDirectory());
    onTestFinished(() => source.stop());
    await source.query(
      `CREATE TABLE people (mail text PRIMARY KEY, until date); INSERT INTO people VALUES ('${key}', '12000-01-01')`,
    );
    const paras = { cluster_id: id, from: source.url, password: source.address.password };
    const checked = await installation.done('check_import', paras);
    expect(JSON.stringify(checked.attachment)).toContain(`such as (mail) = (${key})`);
    const { job_id: job } = await installation.run('import_database', paras);
    expect((await limited.job(job)).error?.message).toContain(`such as (mail) = (${key})`);
    expect((await viewer.job(job)).error?.message).toContain('1 row cannot be stored, such as [hidden].');
    expect(await leakingPlaces(installation, key)).toEqual([]);
    expect(leaks(await diagnostics(installation.home), [key])).toEqual([]);
  });
});

describe('statements', () => {
  it('of the SQL console leave no value behind, also in an error', async () => {
    const answer = await fetch(`${installation.url}/api/v1/clusters/${id}/sql`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ statement: "SELECT 'Bv6Rt2'::int" }),
    });
    expect(await answer.json()).toMatchObject({
      detail: expect.stringContaining('22P02: invalid input syntax for type integer: "Bv6Rt2".'),
    });
    expect(await leakingPlaces(installation, 'Bv6Rt2')).toEqual([]);
  });

  it('show viewers no value of a setting that has no quotes', async () => {
    const statements = [
      'SET app.key = sesame',
      'SET SESSION app."key" TO "sesame"',
      'SET search_path = public, sesame',
      'DO $$ BEGIN SET LOCAL app.key = sesame; END $$',
      "CREATE FUNCTION f() RETURNS int SET app.key = sesame LANGUAGE sql AS 'SELECT 1'",
      'ALTER ROLE shop SET app.key TO sesame',
      'SET app.key = open-sesame',
      'CREATE TABLE kept (a int, b int)',
      'UPDATE kept SET a = b',
    ];
    for (const statement of statements) await onPostgres(comp, statement).catch(() => undefined);
    const seen = async () => JSON.stringify(await viewer.statements(Number(id), { limit: 200 }));
    await expect.poll(seen, { timeout: 90_000 }).toContain('UPDATE kept SET a = b');
    expect(await seen()).toContain('SET app.key = $1');
    expect(await seen()).not.toContain('sesame');
    expect(await outcome(viewer, 'list_definitions', { cluster_id: id })).not.toContain('sesame');
  });

  it('show viewers no constant of the definition of a table', async () => {
    await onPostgres(comp, "CREATE TABLE salted (a text DEFAULT 'sesame')");
    await onPostgres(comp, "CREATE INDEX ON salted (a) WHERE a <> 'sesame'");
    const table = { database: 'postgres', schema: 'public', name: 'salted' };
    const seenBy = async (client: ManagerClient) =>
      JSON.stringify(await client.table(Number(id), table)).match(/sesame/g);
    expect(await seenBy(installation.client)).toHaveLength(2);
    expect(await seenBy(viewer)).toBeNull();
  });

  it('are sorted by a word in any case', async () => {
    expect(await kluster(installation.home.directory, ['statements', '--sort', 'P99'])).toMatchObject({
      exitCode: 0,
    });
    expect((await fetch(`${installation.url}/api/v1/clusters/${id}/statements?sort=P99`)).status).toBe(200);
  });
});

describe('alarm targets', () => {
  it.each(['set_alarm_target', 'list_alarm_targets', 'delete_alarm_target'])(
    'a token for one cluster cannot do %s, also if it names its cluster',
    async (jobType) => {
      const receiver = await startWebhookReceiver();
      onTestFinished(() => receiver.stop());
      const paras = { cluster_id: id, name: 'chat', webhook: receiver.url };
      await expect(limited.submit({ job_type: jobType, paras })).rejects.toMatchObject({ kind: 'forbidden' });
      expect(receiver.received).toEqual([]);
    },
  );

  it('the password of a webhook is in no log', async () => {
    const receiver = await startWebhookReceiver();
    onTestFinished(() => receiver.stop());
    receiver.status = 401;
    const webhook = receiver.url.replace('//', '//ann:Hw4Zp6Js1@');
    await outcome(installation.client, 'set_alarm_target', { name: 'chat', webhook });
    const entries = await installation.client.auditEntries(1);
    expect(entries).toMatchObject([{ action: 'set_alarm_target' }]);
    expect.soft(JSON.stringify(entries)).not.toContain('Hw4Zp6Js1');
    expect((await readFile(installation.home.managerLog, 'utf8')).includes('Hw4Zp6Js1')).toBe(false);
  });
});

describe('the application', () => {
  it('does not get the rights of the manager through a variable', async () => {
    await set(storage, 'mandatory_roles', 'kluster_management');
    const session = await mysql.createConnection({
      host: proxy.hostaddr,
      port: proxy.port,
      ...application,
      allowPublicKeyRetrieval: true,
    });
    try {
      await session.query('SET ROLE ALL');
      await expect(session.query('SELECT COUNT(*) FROM mysql.user')).rejects.toThrow(/command denied/);
    } finally {
      session.destroy();
    }
  });

  it('cannot read stored passwords through an own role with the name of that of poolers', async () => {
    // Any of these three steps may be refused.
    for (const statement of ['CREATE ROLE kluster_pooler LOGIN', 'GRANT kluster_pooler TO shop'])
      await onPostgres(comp, statement).catch(() => undefined);
    await installation.run('set_poolers', { cluster_id: id, install_pooler: '1' });
    await expect(onPostgres(comp, 'SELECT count(rolpassword) FROM pg_authid')).rejects.toThrow(
      /permission denied/,
    );
  });
});
