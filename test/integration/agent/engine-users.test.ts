import { execFile, spawn } from 'node:child_process';
import { lstat, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Agent } from '../../../src/agent/agent.ts';
import type { AgentClient } from '../../../src/base/client/agent.ts';
import { instanceId, type InstanceId } from '../../../src/base/core/ids.ts';
import {
  engineUser,
  findPostgres,
  type EngineUser,
} from '../../../src/base/engines/installation/installation.ts';
import { postgresEngine } from '../../../src/base/engines/postgres/engine.ts';
import { identityOf } from '../../../src/base/system/process-identity.ts';
import { postgresLayout } from '../../../src/base/engines/postgres/layout.ts';
import { startAgent } from '../../../src/main/agent.ts';
import {
  accountFor,
  agentOptions,
  eventually,
  mysqlSpec,
  postgresSpec,
  testClient,
} from '../../support/agent-fixture.ts';
import { postgresSession } from '../../support/engine-sessions.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const run = promisify(execFile);
const hostaddr = '127.0.2.15';
const storage = instanceId('storage-1');
const compute = instanceId('compute-1');
const computeAt = { hostaddr, port: 23_220 };
const users = { mysql: await engineUser(), postgres: await engineUser(postgresEngine.systemUser) };
let directory: string;
let agent: Agent;
let client: AgentClient;

const computeSpec = () => postgresSpec({ ...computeAt, directory });

async function openAgent(): Promise<void> {
  const options = await agentOptions(directory, { hostaddr, port: 0 });
  agent = await startAgent(options);
  client = testClient(agent.address);
}

/** Runs a command as the system user of an engine, like an attacker who controls this engine. */
async function attempt(user: EngineUser, file: string, args: readonly string[]): Promise<string> {
  const ids = { uid: user.uid, gid: user.gid, cwd: '/', env: { LC_ALL: 'C' } };
  return run(file, [...args], ids).then(
    ({ stdout }) => stdout,
    (error: unknown) => (error instanceof Error && 'stderr' in error ? String(error.stderr) : String(error)),
  );
}

async function killed(id: InstanceId): Promise<void> {
  const { pid } = await client.instance(id);
  process.kill(pid ?? expect.fail('no process'), 'SIGKILL');
  await eventually(
    `${id} running again`,
    async () => {
      const view = await client.instance(id);
      return view.state === 'running' && view.pid !== pid ? view : undefined;
    },
    60_000,
  );
}

beforeAll(async () => {
  directory = await scratchDirectory();
  await openAgent();
  await client.create(storage, mysqlSpec({ hostaddr, port: 23_210, directory }));
  await client.create(compute, computeSpec());
});

afterAll(async () => {
  for (const id of [storage, compute]) await client.remove(id);
  await agent.close();
});

// Without root there is only one user.
describe.runIf(process.getuid?.() === 0)('an attacker who controls an engine', () => {
  test('cannot read files of root by replacing files with symbolic links', async () => {
    const secrets = join(directory, 'secrets');
    await mkdir(secrets, { mode: 0o700 });
    const ways: readonly (readonly [InstanceId, EngineUser, readonly string[]])[] = [
      [
        storage,
        users.mysql,
        [
          `logs/${storage}/error.log`,
          `data/${storage}/mysqld.cnf`,
          `data/${storage}/data/mysqld-auto.cnf`,
          `data/${storage}/run/mysqld.pid`,
        ],
      ],
      [
        compute,
        users.postgres,
        ['postgres.log', 'postgresql.conf', 'pg_hba.conf', 'pg_ident.conf', 'data/postmaster.pid'].map(
          (name) => `comp/${compute}/${name}`,
        ),
      ],
    ];
    for (const [id, user, paths] of ways) {
      const secret = join(secrets, id);
      // Valid JSON, so that it could also be read as settings.
      await writeFile(secret, '{}', { mode: 0o600 });
      for (const path of paths.filter((name) => !name.endsWith('auto.cnf')))
        expect(await attempt(user, 'ln', ['-sf', secret, join(directory, path)])).toBe('');
      await killed(id);
      expect(await lstat(secret)).toMatchObject({ uid: 0, gid: 0, mode: 0o100600, size: 2 });
      expect(await readFile(secret, 'utf8')).toBe('{}');
    }
  });

  test('is not superuser of compute nodes', async () => {
    const { sockets } = postgresLayout(compute, computeSpec());
    const { file, args } = (await findPostgres()).command('psql', [
      `--host=${sockets}`,
      `--port=${String(computeAt.port)}`,
      '--username=kluster_agent',
      '--dbname=postgres',
      '--command=SELECT count(*) FROM pg_authid',
    ]);
    expect(await attempt(users.postgres, file, args)).toContain('Peer authentication failed');
    expect(await attempt(users.mysql, file, args)).toContain('Permission denied');
  });

  test('does not read the data of the other engine', async () => {
    const read = (user: EngineUser, path: string) => attempt(user, 'cat', [join(directory, path)]);
    const version = `comp/${compute}/data/PG_VERSION`;
    const uuid = `data/${storage}/data/auto.cnf`;
    expect(await read(users.postgres, version)).toMatch(/^\d+\n$/);
    expect(await read(users.mysql, version)).toContain('Permission denied');
    expect(await read(users.mysql, uuid)).toContain('server-uuid');
    expect(await read(users.postgres, uuid)).toContain('Permission denied');
  });

  test('of an earlier version, where all engines had one user: taken over at the next start', async () => {
    const session = await postgresSession(computeAt, accountFor('management'));
    await session.query('CREATE TABLE kept AS SELECT 42 AS answer');
    await session.end();
    const { pid } = await client.instance(compute);
    await agent.close();
    process.kill(pid ?? expect.fail('no process'), 'SIGINT');
    await eventually('its end', () => (identityOf(pid ?? 0) === null ? true : undefined));
    const { datadir } = computeSpec();
    const home = join(datadir, compute);
    await run('chown', ['-R', `${String(users.mysql.uid)}:${String(users.mysql.gid)}`, home]);
    const { configuration } = postgresLayout(compute, computeSpec());
    const command = (await findPostgres()).command('postgres', [`--config-file=${configuration}`]);
    const ids = { uid: users.mysql.uid, gid: users.mysql.gid };
    const old = spawn(command.file, [...command.args], { ...ids, cwd: home, stdio: 'ignore', env: {} });

    await openAgent();
    expect(await client.instance(compute)).toMatchObject({ pid: old.pid });
    await killed(compute);
    const again = await postgresSession(computeAt, accountFor('management'));
    expect((await again.query('SELECT answer FROM kept')).rows).toEqual([{ answer: 42 }]);
    const { stdout } = await run('find', [home, '-user', String(users.mysql.uid)]);
    expect(stdout).toBe('');
    expect(await lstat(home)).toMatchObject({ uid: users.postgres.uid });
  });
});
