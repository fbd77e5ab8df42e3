import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile, readdir, symlink, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { createConnection } from 'mysql2/promise';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readDefinitions } from '../../src/control/catalog/logs/definitions.ts';
import { serverAccess } from '../../src/control/cli/server-access.ts';
import { clusterId } from '../../src/base/core/ids.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { knownTls } from '../../src/control/manager/server-authority.ts';
import type { StatusJson } from '../../src/base/core/api/rest-types.ts';
import { ensureHome, homeAt } from '../../src/control/manager/home.ts';
import { readHomeConfig, writeHomeConfig, type HomeConfig } from '../../src/control/manager/home-config.ts';
import { kluster, status, succeeds } from '../support/command-line.ts';
import { diagnostics, leaks, secretsOf } from '../support/api/diagnostics-archive.ts';
import { scratchDirectory } from '../support/scratch.ts';
import { templateCache } from '../support/template-cache.ts';
import { recordFileOf } from '../../src/control/manager/process-file.ts';

const hostaddr = '127.0.6.21';

async function config(home: string): Promise<HomeConfig> {
  const found = await readHomeConfig(homeAt(home));
  if (found === undefined) throw new Error(`${home} has no configuration`);
  return found;
}

/** Simulates another program that uses the port. */
async function occupy(port: number): Promise<Server> {
  const program = createServer((socket) => socket.destroy());
  program.listen(port, hostaddr);
  await once(program, 'listening');
  return program;
}

/** Processes with the home in their command line or environment. */
async function processesOf(home: string): Promise<readonly string[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid);
  const commands = await Promise.all(
    pids.map((pid) => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')),
  );
  return commands.filter((command) => command.includes(home)).map((command) => command.replaceAll('\0', ' '));
}

async function typeAsPeople(directory: string): Promise<void> {
  const nodes = (await status(directory)).clusters[0]?.shards[0]?.nodes ?? [];
  const primary = `${hostaddr}:${String(nodes.find(({ role }) => role === 'source')?.port)}`;
  const shard = ['--cluster-id', 'quickstart', '--shard-id', 'shard_1'];
  await succeeds(directory, 'manual-switch', '--dry-run', ...shard, '--master-hostaddr', primary);
  for (const [variable, typed, stored] of [
    ['slow_query_log', 'true', 'ON'],
    ['tmp_table_size', '64M', '67108864'],
  ] as const) {
    const which = ['--hostaddr', primary, '--variable', variable];
    await succeeds(directory, 'set-variable', ...which, '--value', typed);
    expect(JSON.parse(await succeeds(directory, 'get-variable', ...which))).toMatchObject({ value: stored });
  }
}

async function connectXpanel(directory: string): Promise<void> {
  await succeeds(directory, 'prepare-xpanel');
  await succeeds(directory, 'prepare-xpanel');
  await succeeds(directory, 'add-comps', '--cluster-id', 'quickstart', '--comps', '1', '--watch');
  const { metadata, clusters } = await status(directory);
  const pgx = { user: 'pgx', password: 'pgx_pwd', database: 'kunlun_metadata_db' };
  const session = await createConnection({
    host: hostaddr,
    port: metadata.nodes[0]?.port ?? 0,
    ...pgx,
    allowPublicKeyRetrieval: true,
  });
  try {
    await session.query("update cluster_alarm_info set status = 'handled'");
    await session.query("insert into cluster_alarm_user set id = 'machine_offline', push_type = 'system'");
    await session.query('update cluster_alarm_user set threshold = 1');
    const group = "group_name = 'east', status = 1, create_time = 1700000000";
    await session.query(`insert into cluster_cdc_server set ${group}, master = 1`);
    await session.query(`insert into cluster_cdc_worker set ${group}, job_id = 7, worker_param = '{}'`);
    const [workers] = await session.query(
      'select master, worker_param from cluster_cdc_server join cluster_cdc_worker using (group_name)',
    );
    expect(workers).toEqual([{ master: 1, worker_param: '{}' }]);
    await session.query('create table if not exists shard_max_dalay (id int primary key)');
    await expect(session.query('delete from shards')).rejects.toThrow('denied');
    expect((await session.query("select hostaddr from server_nodes where node_stats = 'dead'"))[0]).toEqual(
      [],
    );
    const [users] = await session.query(`select count(u.id) as count, u.id, cluster_creata_priv as may
        from kunlun_dba_tools_db.kunlun_user u join kunlun_dba_tools_db.kunlun_role_assign on user_id = u.id
        join kunlun_dba_tools_db.kunlun_role_privilege r on r.id = role_id where password = 'super_dba'`);
    expect(users).toEqual([{ count: 1, id: 1, may: 'Y' }]);
    const [accounts] = await session.query('select distinct user_name, passwd from comp_nodes');
    expect(accounts).toEqual([{ user_name: 'kluster_xpanel', passwd: 'kluster_xpanel' }]);
  } finally {
    await session.end();
  }
  const later = clusters[0]?.comps.at(-1);
  for (const { port } of clusters[0]?.comps ?? []) {
    const login = { user: 'kluster_xpanel', password: 'kluster_xpanel', database: 'postgres' };
    const client = new Client({ host: hostaddr, port, ...login });
    await client.connect();
    try {
      const { rows } = await client.query(
        'select relname, t1.name from pg_shard t1 join pg_class t2 on t2.relshardid = t1.id where relshardid != 0',
      );
      expect(rows).toEqual([{ relname: 'dumped', name: 'shard_1' }]);
      await expect(client.query('select * from dumped')).rejects.toThrow('permission denied');
    } finally {
      await client.end();
    }
  }
  // Backups still get the application's role.
  const home = homeAt(directory);
  const { signal } = new AbortController();
  const server = { ...(await serverAccess(home, { metadata: true }, signal)), tlsOf: await knownTls(home) };
  const { applicationRoles } = await withMysql(server, signal, async (own) => {
    await own.query('USE kunlun_metadata_db');
    return readDefinitions(own, clusters[0]?.cluster_name ?? '', clusterId(clusters[0]?.cluster_id ?? 0));
  });
  expect(applicationRoles).toEqual([{ user: 'abc', verifier: expect.stringMatching(/^SCRAM-SHA-256/) }]);
  await succeeds(
    directory,
    'delete-comp',
    '--cluster-id',
    'quickstart',
    '--comp-id',
    later?.comp_name ?? '',
    '--watch',
  );
  expect(await succeeds(directory, 'doctor', '--cluster', 'quickstart')).toContain('No differences');
}

describe('kluster up and down', () => {
  let first: string;
  let second: string;
  let third: string;

  beforeAll(async () => {
    const directory = await scratchDirectory();
    first = join(directory, 'first');
    second = join(directory, 'second');
    third = join(directory, 'third');
    // The templates of data directories are shared by all tests, which saves time.
    for (const home of [first, second, third].map(homeAt)) {
      await ensureHome(home);
      await symlink(await templateCache(), join(home.agentDirectory, 'templates'));
    }
    const tokens = [{ name: 'operator', token: 'correct-horse-battery' }];
    const address = { hostaddr, bind: hostaddr, port: 35_001, agentPort: 35_002 };
    await writeHomeConfig(homeAt(second), { ...address, tokens, tls: 'own' });
  });
  afterAll(async () => {
    await kluster(first, ['down', '--purge']);
    await kluster(second, ['down', '--purge']);
    await kluster(third, ['down', '--purge']);
  });

  test('the next up completes an interrupted one: there is one working cluster', async () => {
    const killed = await kluster(first, ['up', '--hostaddr', hostaddr], /creating cluster/);
    expect(killed.exitCode).toBeNull();
    const output = await succeeds(first, 'up', '--hostaddr', hostaddr);
    expect(output).toContain(`http://${hostaddr}:35001`);

    const { manager, metadata, machines, clusters } = await status(first);
    expect(manager.leader).toBe(true);
    expect(metadata.nodes).toHaveLength(1);
    expect(machines).toEqual([{ hostaddr, roles: ['storage', 'computer'], status: 'online' }]);
    expect(clusters.map((cluster) => cluster.nick_name)).toEqual(['quickstart']);
    expect(clusters[0]?.shards[0]?.nodes.map((node) => node.role).toSorted()).toEqual([
      'replica',
      'replica',
      'source',
    ]);

    const server = ['--cluster', 'quickstart', '--shard', String(clusters[0]?.shards[0]?.shard_id)];
    await succeeds(
      first,
      'connect',
      ...server,
      '--',
      '-e',
      'CREATE DATABASE kept; CREATE TABLE kept.t (a INT PRIMARY KEY); INSERT INTO kept.t VALUES (42)',
    );
    const comp = ['--cluster', 'quickstart', '--comp', String(clusters[0]?.comps[0]?.comp_id)];
    expect(await succeeds(first, 'connect', ...comp, '--', '-Atc', 'SELECT 6 * 7')).toBe('42\n');
    expect(await succeeds(first, 'connect', ...comp, '--', '-Atc', "SELECT to_tsvector('cats')")).toBe(
      "'cat':1\n",
    );
    await succeeds(first, 'connect', ...comp, '--', '-c', 'CREATE TABLE dumped AS SELECT 43 AS a');
    expect(await succeeds(first, 'dump', ...comp)).toContain('COPY public.dumped (a) FROM stdin;\n43\n');
    expect(await succeeds(first, 'url', ...comp)).toMatch(
      /^postgres:\/\/\w+:\w+@127\.0\.6\.21:\d+\/postgres\n$/,
    );
    const application = await succeeds(first, 'url', ...comp, '--application');
    expect(application).toMatch(/^postgres:\/\/abc:\w+@/);
    expect(await succeeds(first, 'url', '--cluster', 'quickstart', '--application')).toBe(application);
    expect(await succeeds(first, 'url', '--cluster', 'quickstart', '--shard')).toBe(
      await succeeds(first, 'url', ...server),
    );
    expect(await succeeds(first, 'url', '--metadata')).toMatch(/^mysql:\/\/\w+:\w+@127\.0\.6\.21:\d+\//);
  });

  test('commands take names, addresses and units', () => typeAsPeople(first));
  test('XPanel works after prepare-xpanel, also with a later compute node', () => connectXpanel(first));

  test('version shows what each machine runs', async () => {
    const versions: unknown = JSON.parse(await succeeds(first, 'version', '--json'));
    const number = expect.stringMatching(/^\d+\.\d+/);
    const digest = expect.stringMatching(/^[0-9a-f]{64}$/);
    const some = expect.arrayContaining([number]);
    const engines = {
      installed: expect.objectContaining({ mysql: some, postgres: some }),
      running: expect.objectContaining({ mysql: [number], postgres: [number] }),
    };
    expect(versions).toEqual({
      command: number,
      manager: number,
      machines: [{ hostaddr, agent: number, mysql: number, postgres: number, extension: digest, ...engines }],
    });
  });

  test('diagnostics has the logs of all servers and no secret, with and without the manager', async () => {
    const home = homeAt(first);
    const secrets = await secretsOf(home);
    for (const archive of [await diagnostics(home), await diagnostics(home, '--local')]) {
      expect(archive.texts(/(?:manager|agent|postgres|error)\.log$/)).toHaveLength(7);
      expect(leaks(archive, secrets)).toEqual([]);
    }
  });

  test('/metrics shows which nodes work', async () => {
    const metrics = await (await fetch(`${(await status(first)).manager.url}/metrics`)).text();
    expect(metrics.match(/^kluster_storage_node_up\{.* 1$/gm)).toHaveLength(3);
    expect(metrics).toMatch(/^kluster_compute_node_up\{.* 1$/m);
  });

  test('up again changes nothing', async () => {
    // The state of a shard can change at any time, so it is left out.
    const lasting = async (): Promise<string> =>
      JSON.stringify(await status(first), (key, value: unknown) => (key === 'reason' ? null : value), 2);
    const before = await lasting();
    expect(await succeeds(first, 'up')).toContain('Nothing was changed');
    expect(await lasting()).toEqual(before);
  });

  test('after an update, `upgrade` starts the agent and the manager again, and nothing else', async () => {
    const before = await status(first);
    const files = [homeAt(first).managerPidFile, homeAt(first).agentPidFile].map(recordFileOf);
    for (const file of files) {
      const running = JSON.parse(await readFile(file, 'utf8')) as object;
      await writeFile(file, JSON.stringify({ ...running, version: '0.0.1' }));
    }
    expect((await kluster(first, ['upgrade'])).stderr).toContain('the manager runs 0.0.1');
    const after = await status(first);
    expect(after.manager.pid).not.toBe(before.manager.pid);
    const databases = ({ clusters }: StatusJson) =>
      clusters.flatMap(({ shards }) => shards.flatMap(({ nodes }) => nodes.map(({ pid }) => pid)));
    expect(databases(after)).toEqual(databases(before));
  });

  test('uninstall refuses to delete databases, and names them', async () => {
    const refused = await kluster(first, ['uninstall']);
    expect(refused).toMatchObject({ exitCode: 1, stdout: '' });
    expect(refused.stderr).toContain('cluster1-shard1-node1');
    expect(refused.stderr).toContain(`--delete-data ${hostname()}`);
    expect(await kluster(first, ['uninstall', '--delete-data', 'another-machine'])).toMatchObject({
      exitCode: 2,
    });
    expect(await succeeds(first, 'uninstall', '--dry-run')).toContain(`the installation in ${first}`);
    expect((await status(first)).manager.leader).toBe(true);
  });

  test('homes that start at the same time on the same address use different ports', async () => {
    const [encrypted] = await Promise.all(
      [second, third].map((home) => succeeds(home, 'up', '--hostaddr', hostaddr, '--no-cluster')),
    );
    expect(encrypted).toMatch(/API +https:.*\n +\(fingerprint: ([0-9A-F]{2}:){31}/);
    const configs = await Promise.all([first, second, third].map(config));
    for (const key of ['port', 'agentPort', 'metadataPort', 'storagePorts', 'computerPorts'] as const) {
      expect(new Set(configs.map((one) => one[key])).size, key).toBe(3);
    }
    expect((await status(second)).clusters).toEqual([]);
    expect((await status(third)).manager.leader).toBe(true);
    expect((await status(first)).clusters).toHaveLength(1);

    // No new nodes shall come to this machine.
    await succeeds(third, 'delete-machine', '--hostaddr', hostaddr, '--machine-type', 'storage', '--watch');
    await succeeds(third, 'upgrade');
    expect((await status(third)).machines).toMatchObject([{ hostaddr, roles: ['computer'] }]);
    await succeeds(third, 'down', '--purge');
  });

  test('down stops everything of its home and nothing else; up brings the data back', async () => {
    await succeeds(first, 'down');
    expect(await processesOf(first)).toEqual([]);
    expect((await status(second)).manager.leader).toBe(true);
    const down = await kluster(first, ['status', '--json']);
    expect(down.exitCode).toBe(3);
    expect(JSON.parse(down.stdout)).toMatchObject({ manager: { pid: null, leader: false } });

    // Meanwhile other programs use all ports of its servers.
    const before = await config(first);
    const taken = [before.port, before.agentPort, before.metadataPort ?? 0];
    const programs = await Promise.all(taken.map(occupy));
    await succeeds(first, 'up');
    const after = await config(first);
    expect(taken).not.toContain(after.port);
    expect(taken).not.toContain(after.agentPort);
    expect(taken).not.toContain(after.metadataPort);
    const ports =
      'SELECT port FROM kunlun_metadata_db.meta_db_nodes UNION ALL SELECT port FROM kunlun_metadata_db.cluster_mgr_nodes';
    expect(await succeeds(first, 'connect', '--metadata', '--', '-Ne', ports)).toBe(
      `${String(after.metadataPort)}\n${String(after.port)}\n`,
    );
    const { clusters } = await status(first);
    await expect.poll(() => kluster(first, ['doctor']), { timeout: 60_000 }).toMatchObject({ exitCode: 0 });
    for (const program of programs) program.close();
    const server = ['--cluster', 'quickstart', '--shard', String(clusters[0]?.shards[0]?.shard_id)];
    expect(await succeeds(first, 'connect', ...server, '--', '-Ne', 'SELECT a FROM kept.t')).toBe('42\n');
    await succeeds(first, 'connect', ...server, '--', '-e', 'INSERT INTO kept.t VALUES (43)');
  });

  test('purge leaves nothing of its home, and the other home as it was', async () => {
    await succeeds(first, 'down', '--purge');
    expect(existsSync(first)).toBe(false);
    expect(await processesOf(first)).toEqual([]);
    expect((await status(second)).manager.leader).toBe(true);
    await succeeds(second, 'down', '--purge');
    expect(existsSync(second)).toBe(false);
    expect(await processesOf(second)).toEqual([]);
  });
});
