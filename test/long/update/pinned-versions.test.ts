import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { Agent, AgentOptions } from '../../../src/agent/agent.ts';
import { parseInstanceRecord } from '../../../src/agent/instance-record.ts';
import type { AgentClient } from '../../../src/base/client/agent.ts';
import { instanceId } from '../../../src/base/core/ids.ts';
import { installedVersions } from '../../../src/base/core/versions/installed-versions.ts';
import { findMysql, type MysqlInstallation } from '../../../src/base/engines/installation/installation.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import { startAgent } from '../../../src/main/agent.ts';
import { accountFor, agentOptions, eventually, mysqlSpec, testClient } from '../../support/agent-fixture.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import {
  mysqlChoice,
  olderMysql,
  oldestMysql,
  type MysqlChoice,
} from '../../support/update/mysql-versions.ts';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const at = { hostaddr: '127.0.2.84', port: 22_840 };
const node = instanceId('pinned');
let oldest: MysqlInstallation;
let older: MysqlInstallation;
let newest: MysqlInstallation;
let choice: MysqlChoice;
let options: AgentOptions;
let agent: Agent;
let client: AgentClient;

async function openAgent(): Promise<void> {
  agent = await startAgent(options);
  client = testClient(agent.address);
}

/** The column `v` of the last statement. */
const run = (...statements: readonly string[]): Promise<string> =>
  withMysql({ ...at, ...accountFor('management') }, AbortSignal.timeout(60_000), async (session) => {
    let last = '';
    for (const statement of statements)
      last = (await session.query(statement)).map((row) => textOf(row, 'v')).join();
    return last;
  });

async function expectRunning({ version }: MysqlInstallation): Promise<void> {
  expect(await client.start(node)).toMatchObject({ engineVersion: version });
  expect(await run("SELECT SUBSTRING_INDEX(VERSION(), '-', 1) AS v")).toBe(version);
}

const open = 'SET GLOBAL read_only = OFF';

beforeAll(async () => {
  [oldest, older, newest] = [await oldestMysql(), await olderMysql(), await findMysql()];
  choice = await mysqlChoice([oldest]);
  const directory = await scratchDirectory();
  const usual = await agentOptions(directory, { hostaddr: at.hostaddr, port: 0 });
  options = { ...usual, engineDirectories: { mysql: choice.directory } };
  await openAgent();
  await client.create(node, mysqlSpec({ ...at, directory }));
  await run(open, 'CREATE DATABASE d', 'CREATE TABLE d.t (id int PRIMARY KEY)', 'INSERT INTO d.t VALUES (1)');
});

afterAll(async () => {
  await client.remove(node);
  await agent.close();
});

test('new versions are noticed, but a crash does not change the version of a server', async () => {
  await choice.add(older);
  await choice.add(newest);
  const { engines } = await client.about();
  expect(installedVersions(engines, 'mysql')).toEqual([newest.version, older.version, oldest.version]);
  await client.killAndStart(node, 'crash');
  await expectRunning(oldest);
});

test('an instance of an earlier version of Kluster gets the version of its data', async () => {
  await client.stop(node, 'fast');
  await agent.close();
  const file = join(options.stateDirectory, 'instances', `${node}.json`);
  const { isPinned: _, ...record } = parseInstanceRecord(JSON.parse(await readFile(file, 'utf8')));
  await writeFile(file, JSON.stringify({ ...record, engineVersion: newest.version }));
  await openAgent();
  await expectRunning(oldest);
});

test('the next patch release takes the place of a replaced package, but no other series does', async () => {
  await choice.remove(oldest);
  expect(await client.instance(node)).toMatchObject({ engineVersion: oldest.version });
  await client.restart(node, 'patched');
  await expectRunning(older);
  await client.stop(node, 'fast');
  await choice.remove(older);
  await expect(client.start(node)).rejects.toThrow(`run \`kluster setup --mysql ${older.version}\``);
  await choice.add(older);
  await choice.add(oldest);
  await eventually('a start', async () => (await client.instance(node)).pid ?? undefined, 60_000);
  await expectRunning(older);
});

test('a stopped server goes back to an earlier patch release', async () => {
  await expect(client.setVersion(node, oldest.version)).rejects.toThrow('must be stopped');
  await client.stop(node, 'fast');
  await expect(client.setVersion(node, '8.4.1')).rejects.toMatchObject({ kind: 'engine_missing' });
  await client.setVersion(node, newest.version);
  await client.setVersion(node, oldest.version);
  await expectRunning(oldest);
});

test('the next series keeps rows and prepared transactions, and there is no way back with them', async () => {
  await run(open, "XA START 'x'", 'INSERT INTO d.t VALUES (2)', "XA END 'x'", "XA PREPARE 'x'");
  await client.stop(node, 'immediate');
  await client.setVersion(node, newest.version);
  await expectRunning(newest);
  expect(await run(open, "XA COMMIT 'x'", 'SELECT CAST(id AS char) AS v FROM d.t ORDER BY id')).toBe('1,2');
  await client.stop(node, 'fast');
  await expect(client.setVersion(node, older.version)).rejects.toMatchObject({ kind: 'version_mismatch' });
  await client.remake(node, 'anew', { version: older.version });
  await expectRunning(older);
});
