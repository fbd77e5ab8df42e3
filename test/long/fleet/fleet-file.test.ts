import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { kluster, succeeds } from '../../support/command-line.ts';
import { expectHealthy, isIdle } from '../../support/healthy.ts';
import { ProcessInstallation } from '../../support/installation-process.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';

vi.setConfig({ testTimeout: 900_000, hookTimeout: 300_000 });

let installation: ProcessInstallation;
let directory = '';
let exported = '';
let secondHome = '';

const password = 'An0ther-Secret';
const start = (home: string, network: string) => ProcessInstallation.start(home, { network, machines: 1 });

beforeAll(async () => {
  installation = await start(await scratchDirectory(), '127.0.163');
  secondHome = await scratchDirectory();
  directory = await ownDirectory();
  await mkdir(join(directory, 'backups'));
});
afterAll(() => installation?.end());

async function fileWith(content: string | Buffer, name = 'fleet.yaml'): Promise<string> {
  await writeFile(join(directory, name), content);
  return join(directory, name);
}

const command = (...words: readonly string[]) => succeeds(installation.home.directory, ...words);
const apply = async (content: string | Buffer, ...flags: readonly string[]) =>
  kluster(installation.home.directory, ['apply', await fileWith(content), ...flags]);
const jobCount = async () => (await installation.client.jobs({ job_type: 'apply_fleet' })).jobs.length;

async function applied(content: string, ...flags: readonly string[]): Promise<string> {
  const outcome = await apply(content, '--yes', ...flags);
  expect(outcome.exitCode, outcome.stderr).toBe(0);
  expect(outcome.stderr).not.toMatch(/still differs|cannot be compared/);
  const jobs = await jobCount();
  expect((await apply(content, ...flags)).stdout).toMatch(/nothing to do\n$/);
  expect(await jobCount()).toBe(jobs);
  return outcome.stdout;
}

const first = (): string => `# Our clusters
x-small: &small
  dbcfg: yes
  max_connections: "80"
  comps: 1
backup_storages:
  nas: { stype: local, path: ${directory}/backups/ }
clusters:
  shop:
    <<: *small
    ha_mode: rbr
    shards: 1
    nodes: 3
    innodb_size: 64M
    conf_degrade_state: on
    conf_degrade_time: 1m
    variables:
      storage:
        long_query_time: 500ms
        slow_query_log: yes
        join_buffer_size: 100000
        sql_mode: traditional
        max_allowed_packet: 100000000
        binlog_cache_size: 100000
        slave_transaction_retries: 20
        max_binlog_size: 0.125G
      computer:
        work_mem: 8M
        jit: no
        search_path: '"$user",Public'
        statement_timeout: 90s
    backup: { storage: nas, window: 3:00-4:00, days: 2w, encrypt: on }
  商店 2:
    <<: *small
    ha_mode: no_rep
    shards: 2
    nodes: 1
    computer_user: ann
    variables:
      shards:
        2: { back_log: 120 }
`;

test('nothing changes without a confirmation, or with a wrong file', async () => {
  expect(await apply(first(), '--dry-run')).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(
      /^\+ nas: register.*\n\+ shop: create the cluster \(rbr\): 1 shard with 3 nodes/,
    ),
  });
  expect(await apply(first())).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('--yes') });
  const wrong = first()
    .replace('long_query_time', 'long_querry_time')
    .replace('traditional', 'modern')
    .replace('nodes: 1', 'nodes: 1\n    storage_iplists: [127.0.163.99]');
  const { exitCode, stderr } = await apply(wrong, '--yes');
  expect(stderr).toMatch(
    /fleet.yaml:19: .*no global variable.*\n.*:22: .*MySQL refuses.*\n.*:38: .*registered storage machine\nerror: 3 problems/,
  );
  expect([exitCode, await jobCount()]).toEqual([2, 0]);
});

test('the next run finishes one that has lost its command and its manager, and then its job', async () => {
  const secrets = await fileWith(
    `clusters:\n  shop: { computer_password: ${password}, backup_encrypt_key: ${password}-long }\n`,
    'secrets.yaml',
  );
  const words = ['apply', await fileWith(first()), '--yes', '--secrets-file', secrets];
  await kluster(installation.home.directory, words, /running +shop: create/);
  await installation.killManager();
  await installation.startManager();
  const id = (await installation.client.jobs({ job_type: 'apply_fleet' })).jobs[0]?.job_id ?? 0;
  const makesSecond = ({ title, state }: { title: string; state: string }) =>
    title.startsWith('商店 2: create') && state === 'running';
  await installation.when(id, 'at the second cluster', ({ steps }) => steps.some(makesSecond), 300_000);
  await installation.client.cancel(id);
  expect(await applied(first(), '--secrets-file', secrets)).toMatch(
    /^\+ 商店 2: create.*\n~ 商店 2: set back_log of shard 2 to 120\n(note: .*\n)*2 changes/,
  );
  const cancelled = await installation.client.job(id);
  expect(cancelled.steps.filter(({ state }) => state === 'undone').map(({ title }) => title)).toEqual([
    'begin',
  ]);
  expect(await command('url', '--cluster', 'shop', '--application')).toContain(password);
  exported = await command('export');
  expect(exported).toMatch(
    / {2}shop:\n {4}ha_mode: rbr\n.*conf_degrade_time: 60\n.*work_mem: 8MB\n.*storage: nas\n.*encrypt: true/s,
  );
  const records = [
    exported,
    await installation.client.jobs({ limit: 100 }),
    await installation.client.auditEntries(100),
  ];
  expect(JSON.stringify(records)).not.toContain(password);
});

test('the export changes nothing, however an editor saves it', async () => {
  for (const content of [exported, Buffer.from(`\uFEFF${exported.replaceAll('\n', '\r\n')}`, 'utf16le')])
    expect(await apply(content, '--prune')).toMatchObject({ exitCode: 0, stdout: 'nothing to do\n' });
});

test('what would surprise is refused or noted', async () => {
  expect(exported).toMatch(/cpu_cores: 0\n.*install_pooler: false\n.*conf_degrade_state: ON/s);
  expect((await kluster(installation.home.directory, ['apply', 'typo'])).stderr).toContain('typo');
  expect(
    (await apply('clusters: { Shop: { ha_mode: no_rep, shards: 1, nodes: 1, comps: 1 } }')).stderr,
  ).toContain('write shop');
  const key = await fileWith(
    `clusters: { 商店 2: { backup_encrypt_key: ${password}-long } }`,
    'secrets.yaml',
  );
  expect((await apply('clusters: { 商店 2: {} }', '--secrets-file', key)).stderr).toContain(
    'encrypt is missing',
  );
  expect((await apply(exported.replace('days: 14', 'days: 1'), '--yes')).stdout).toMatch(
    /only with --prune: keep backups for 1 days instead of 14.*\nnothing to do/,
  );
  expect((await apply(exported.replace('back_log: 120', 'back_log: 130'), '--dry-run')).stdout).toContain(
    'nodes restart to set back_log',
  );
  const bucket = await fileWith(
    'backup_storages: { s: { user_name: AKIAEXAMPLE, passwd: hunter2 } }',
    'secrets.yaml',
  );
  const { stdout } = await apply(
    'backup_storages: { s: { stype: S3, hostaddr: 127.0.163.9, bucket: pail } }',
    '--dry-run',
    '--json',
    '--secrets-file',
    bucket,
  );
  expect(stdout).toContain('create_backup_storage');
  expect(stdout).not.toContain('AKIAEXAMPLE');
});

test('a cluster grows, and its new nodes get the variables', async () => {
  const larger = first()
    .replace('nodes: 3', 'nodes: 4\n    comps: 2\n    install_pooler: on')
    .replace('64M', '96M')
    .replace('shards: 2', 'shards: 3');
  const shown = await applied(larger);
  expect(shown).toContain('add 1 compute node');
  expect(shown).not.toContain('set work_mem');
  const { stdout, stderr } = await kluster(installation.home.directory, ['export']);
  expect(stderr).toBe('');
  expect(stdout).toMatch(
    /nodes: 4\n {4}comps: 2\n.*innodb_size: 96M\n.*install_pooler: true\n.*work_mem: 8MB/s,
  );
  expect(stdout).not.toMatch(/ {8}max_connections/);
});

test('only flags remove something', async () => {
  const smaller = first()
    .replace('nodes: 3', 'nodes: 3\n    install_pooler: off')
    .replace(/ +(max_binlog_size|jit):.*\n/g, '')
    .replace('64M', '96M');
  const { stdout } = await apply(smaller, '--yes');
  expect(stdout).toMatch(/(note: .*only with --prune.*\n){6}nothing to do/);
  expect((await applied(smaller, '--prune')).match(/^- /gm)).toHaveLength(6);
  const [node] = (await installation.client.cluster('shop')).shards[0]?.nodes ?? [];
  const paras = { hostaddr: node?.hostaddr, port: node?.port, variable: 'max_binlog_size' };
  // The value of the option file, not the default of MySQL.
  expect(JSON.stringify(await installation.client.submit({ job_type: 'get_variable', paras }))).toContain(
    String(2 ** 28),
  );
  const alone = smaller.slice(0, smaller.indexOf('  商店 2:'));
  expect((await apply(alone, '--yes', '--prune')).stdout).toMatch(
    /商店 2 is not in the file, and stays.*\nnothing to do/,
  );
  expect((await apply(alone, '--yes', '--delete-clusters', 'shop')).exitCode).toBe(2);
  await applied(alone, '--delete-clusters', '商店 2');
  expect(await installation.client.clusters()).toHaveLength(1);
  await expectHealthy(installation.client, 120_000, isIdle);
});

test('nodes are not counted while a job adds one, and one that is down goes before a variable is set', async () => {
  const { cluster_id, shards } = await installation.client.cluster('shop');
  const id = await installation.submit('add_nodes', { cluster_id, shard_id: shards[0]?.shard_id, nodes: 1 });
  expect((await apply('clusters: { shop: { nodes: 2 } }', '--prune', '--yes')).stderr).toContain(
    'until the job of the type add_nodes has ended',
  );
  expect((await installation.ended(id, 300_000)).status).toBe('done');
  const known = new Set(shards[0]?.nodes.map(({ port }) => port));
  const added = (await installation.client.cluster('shop')).shards[0]?.nodes.find(
    ({ port }) => !known.has(port),
  );
  await command(
    'control-instance',
    '--hostaddr',
    String(added?.hostaddr),
    '--port',
    String(added?.port),
    '--machine-type',
    'storage',
    '--control',
    'stop',
    '--watch',
  );
  const edited = (await command('export'))
    .replace('nodes: 4', 'nodes: 3')
    .replace(/long_query_time: .*/, 'long_query_time: 2');
  expect(await applied(edited, '--prune')).toMatch(
    /^- shop: remove one of the 4 nodes.*\n~ shop: set long_query_time/,
  );
});

test('a job makes no other changes than those that were confirmed', async () => {
  const fleet = 'clusters: { shop: { backup: { days: 30 } } }';
  const { prepared } = await installation.client.preview({ job_type: 'apply_fleet', paras: { fleet } });
  const [, digest] = /"digest":"(\w+)"/.exec(JSON.stringify(prepared)) ?? [];
  await command('update-backup-retention', '--cluster-id', 'shop', '--days', '30');
  await expect(installation.submit('apply_fleet', { fleet, digest })).rejects.toMatchObject({
    kind: 'fleet_changed',
  });
});

test('an empty installation gets the same export', async () => {
  await installation.end();
  installation = await start(secondHome, '127.0.166');
  expect(await apply(await command('export'))).toMatchObject({ exitCode: 0, stdout: 'nothing to do\n' });
  await applied(exported);
  expect(await command('export')).toBe(exported);
});
