import { appendFile, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Client } from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ManagerClient } from '../../../src/base/client/index.ts';
import type { ClusterJson } from '../../../src/base/core/api/rest-types.ts';
import { kluster, succeeds } from '../../support/command-line.ts';
import { diagnostics, leaks, secretsOf, type Archive } from '../../support/api/diagnostics-archive.ts';
import { startWebhookReceiver } from '../../support/fakes/webhook-receiver.ts';
import { ProcessInstallation } from '../../support/installation-process.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { startS3 } from '../../support/vaults/servers.ts';

/** `kluster diagnostics` on an installation that breaks more and more. */

const network = '127.0.114';
const [first, second] = [`${network}.11`, `${network}.12`];
const password = 'Application-1-test';
const hook = 'T0123/B0456/hook-key-789';
const values = ['Role-password-2', 'ann@example.org', '4111111111111111', 'Setting-key-3'] as const;

let installation: ProcessInstallation;
let shop: ClusterJson;
let secrets: readonly string[];
let operator: string;
const cleanups: (() => Promise<void>)[] = [];

async function done(jobType: string, paras: Readonly<Record<string, string>>): Promise<void> {
  expect((await installation.run(jobType, paras)).error).toBeNull();
}

async function session(): Promise<Client> {
  const [comp] = shop.comps;
  const client = new Client({
    host: comp?.hostaddr,
    port: comp?.port,
    user: 'abc',
    password,
    database: 'postgres',
  });
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

const missing = ({ index }: Archive): string =>
  index.missing.map(({ what, why }) => `${what}: ${why}`).join('\n');

async function checked(...options: readonly string[]): Promise<Archive> {
  const archive = await diagnostics(installation.home, ...options);
  expect(leaks(archive, secrets)).toEqual([]);
  return archive;
}

beforeAll(async () => {
  installation = await ProcessInstallation.start(await scratchDirectory(), { network, machines: 2 });
  const [s3, receiver] = [
    await startS3({ hostaddr: `${network}.1`, port: 15_711 }),
    await startWebhookReceiver(),
  ];
  cleanups.push(
    () => s3.stop(),
    () => receiver.stop(),
  );
  const small = { ha_mode: 'no_rep', nodes: '1', comps: '1', dbcfg: '1', computer_password: password };
  await done('create_cluster', { ...small, nick_name: 'shop', shards: '2', install_pooler: '1' });
  await done('create_cluster', { ...small, nick_name: 'other', shards: '1' });
  const place = { hostaddr: `${network}.1`, port: '15711', tls: '0', bucket: 'backups' };
  await done('create_backup_storage', {
    ...place,
    name: 'bucket',
    stype: 'S3',
    user_name: 'S3RVER',
    passwd: 'S3RVER',
  });
  const { client, home } = installation;
  const paras = { name: 'chat', webhook: `${receiver.url}/${hook}` };
  const target = await client.submit({ job_type: 'set_alarm_target', paras });
  const [signing = ''] = /whsec_[^"]+/.exec(JSON.stringify(target)) ?? [];
  receiver.status = 500;
  operator = (await client.createToken({ name: 'ops', role: 'operator' })).token;
  shop = await client.cluster('shop');
  secrets = [...(await secretsOf(home)), ...values, hook, signing, operator, 'S3RVER'];
}, 240_000);

afterAll(async () => {
  await installation?.end();
  for (const cleanup of cleanups) await cleanup();
});

test('the archive has all machines and nodes, the findings and the lock waits, and no secret or value', async () => {
  const [one, two] = [await session(), await session()];
  const [rolePassword, mail, card, key] = values;
  await one.query(
    `CREATE TABLE people (mail text PRIMARY KEY, card bigint) WITH (shard = ${String(shop.shards[0]?.shard_id)})`,
  );
  const insert = `INSERT INTO people VALUES ('${mail}', ${card})`;
  await one.query(insert);
  for (const statement of [
    insert,
    `CREATE ROLE abc PASSWORD '${rolePassword}'`,
    `SELECT '${mail}'::int`,
    `SELECT ${card}::text::int`,
  ])
    await expect(one.query(statement)).rejects.toThrow(/./);
  await one.query(`DO $$ BEGIN RAISE WARNING 'logged in with ${password}'; END $$`);
  await succeeds(
    installation.home.directory,
    'connect',
    '--cluster',
    'shop',
    '--',
    '-c',
    `ALTER SYSTEM SET archive_command = 'store ${key}'`,
    '-c',
    `ALTER SYSTEM SET work_mem = '5MB'`,
  );
  await appendFile(
    installation.home.managerLog,
    `printed by accident: ${secrets[0] ?? ''} ${Buffer.from(password).toString('hex')}\n`,
  );
  await one.query(`BEGIN; UPDATE people SET card = 1 WHERE mail = '${mail}'`);
  const waiting = two.query(`UPDATE people SET card = 2 WHERE mail = '${mail}'`);
  const { client } = installation;
  await expect
    .poll(async () => (await client.sessions(shop.cluster_id)).lock_waits, { timeout: 30_000 })
    .toHaveLength(2);
  const archive = await checked();
  await one.query('COMMIT');
  await waiting;
  expect(missing(archive)).toBe('');
  expect(archive.texts(/^(?:versions|status|topology|doctor|jobs|events|alarms)\.json$/)).toHaveLength(7);
  expect(archive.texts(/error\.log$/)).toHaveLength(4);
  expect(archive.texts(/(?:agent\.json|pgbouncer\.(?:log|ini))$/)).toHaveLength(4);
  const log = archive.texts(/postgres\.log$/).join('');
  expect(log).toContain('violates unique constraint "people_pkey"');
  expect(log).toContain("STATEMENT:  INSERT INTO people VALUES ('…', …)");
  expect(archive.texts(/auto\.conf$/).join('')).toContain("archive_command = [removed]\nwork_mem = '5MB'");
  expect(archive.texts(/lock-waits\.json$/).join('')).toContain('"waits_for": "row lock"');
  expect(archive.texts(/statements\.json$/).join('')).toContain('INSERT INTO people');
});

test('sizes follow a table that moves, with the rights of real compute nodes', async () => {
  const sql = await session();
  await sql.query(
    `CREATE INDEX ON people (card); INSERT INTO people SELECT md5(n::text), n FROM generate_series(1, 20000) AS n`,
  );
  const sizes = 'SELECT table_bytes > 800000 AND index_bytes > 200000 AS is_large FROM kluster.table_sizes';
  expect((await sql.query(sizes)).rows).toEqual([{ is_large: true }]);
  await sql.query(`ALTER TABLE people SET (shard = ${String(shop.shards[1]?.shard_id)})`);
  expect((await sql.query(sizes)).rows).toEqual([{ is_large: true }]);
});

test('it can be limited to a cluster, a time and a size', async () => {
  const archive = await checked('--cluster', 'shop', '--log-size', '1K');
  expect([archive.texts(/error\.log$/).length, archive.texts(/postgres\.log$/).length]).toEqual([3, 1]);
  expect(archive.index.files).toContainEqual(
    expect.objectContaining({ name: `machines/${network}.1/manager.log`, cut: true }),
  );
  expect(archive.texts(/^status\.json$/).join('')).not.toContain('"other"');
  const recent = await checked('--since', '1s');
  expect(recent.texts(/postgres\.log$|^jobs\.json$/).join('')).not.toMatch(/people_pkey|create_cluster/);
});

test('wrong input and other roles are refused, leave no file, and the audit log has every download', async () => {
  const directory = await scratchDirectory();
  const taken = join(directory, 'taken');
  await writeFile(taken, 'mine');
  for (const [option, value, words] of [
    ['--cluster', 'shoop', 'the clusters are shop'],
    ['--since', 'lately', 'no duration'],
    ['--log-size', '1G', '16M'],
    ['--output', taken, 'it exists'],
    ['--output', join(directory, 'no/such'), 'cannot be created'],
  ] as const) {
    const outcome = await kluster(installation.home.directory, [
      'diagnostics',
      '-o',
      directory,
      option,
      value,
    ]);
    expect([outcome.exitCode === 0, outcome.stderr]).toEqual([false, expect.stringContaining(words)]);
  }
  expect([await readdir(directory), await readFile(taken, 'utf8')]).toEqual([['taken'], 'mine']);
  const { client } = installation;
  await expect(new ManagerClient({ url: client.url, token: operator }).diagnostics()).rejects.toThrow(
    'needs the role admin',
  );
  const entries = (await client.auditEntries(100)).filter(({ action }) => action === 'diagnostics');
  expect(entries.map(({ error }) => error?.kind)).toEqual([
    'forbidden',
    'cluster_not_found',
    undefined,
    undefined,
    undefined,
  ]);
  // A caller that leaves does no harm.
  await (await client.diagnostics()).cancel();
  expect((await client.status()).clusters).toHaveLength(2);
});

test('with a stopped node and a frozen agent, the rest is there', async () => {
  const [comp] = shop.comps;
  await done('control_instance', {
    hostaddr: comp?.hostaddr ?? '',
    port: String(comp?.port),
    control: 'stop',
  });
  const frozen = comp?.hostaddr === first ? second : first;
  installation.freezeAgent(frozen, true);
  onTestFinished(() => installation.freezeAgent(frozen, false));
  const archive = await checked();
  expect(missing(archive)).toContain(`the files of machines/${frozen}`);
  expect(missing(archive)).toContain('statements.json');
  expect(archive.texts(/postgres\.log$/).join('')).toContain('database system is shut down');
  expect(archive.texts(/^doctor\.json$/).join('')).toContain(frozen);
});

test('while the metadata server hangs, the manager still sends the files of its machine', async () => {
  const pid = (await installation.client.status()).metadata.nodes[0]?.pid;
  if (typeof pid !== 'number') throw new Error('the metadata server has no process');
  process.kill(pid, 'SIGSTOP');
  onTestFinished(() => void process.kill(pid, 'SIGCONT'));
  const archive = await diagnostics(installation.home, '--cluster', 'shop');
  expect(archive.index.collected_by).toBe('manager');
  expect(missing(archive)).toMatch(/the limit to one cluster[\s\S]*status\.json/);
  expect(archive.texts(/manager\.log$|error\.log$/)).toHaveLength(2);
}, 120_000);

test('without a manager, and without the metadata server, the command takes what this machine has', async () => {
  const pid = (await installation.client.status()).metadata.nodes[0]?.pid;
  if (typeof pid !== 'number') throw new Error('the metadata server has no process');
  await installation.killManager();
  const archive = await checked();
  expect(archive.index.collected_by).toBe('command');
  expect(archive.texts(/manager\.log$|error\.log$|^events\.json$/)).toHaveLength(3);
  process.kill(pid, 'SIGKILL');
  const alone = await diagnostics(installation.home, '--cluster', 'shop');
  // Only the metadata database knows the password that the first test has written into the log.
  expect(leaks(alone, secrets)).toEqual([password]);
  expect(alone.texts(/manager\.log$|error\.log$|config\.json$/)).toHaveLength(3);
  expect(missing(alone)).toMatch(
    /passwords in the metadata database[\s\S]*does not answer[\s\S]*events\.json/,
  );
});
