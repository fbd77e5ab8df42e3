import { expect, onTestFinished, test } from 'vitest';
import { instanceId } from '../../../src/base/core/ids.ts';
import { followSource, stopApplier } from '../../../src/base/engines/mysql/replication/channel.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { receivedGtids } from '../../../src/base/engines/mysql/replication/gtid.ts';
import { makeWritable } from '../../../src/base/engines/mysql/replication/read-only.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { leaveSource } from '../../../src/control/ha/act/open-primary.ts';
import { startAgent } from '../../../src/main/agent.ts';
import { accountFor, agentOptions, mysqlSpec, testClient } from '../../support/agent-fixture.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const hostaddr = '127.0.53.12';
const ports = { source: 22_550, replica: 22_560 };

async function startServers(): Promise<void> {
  const directory = await scratchDirectory();
  const agent = await startAgent(await agentOptions(directory, { hostaddr, port: 22_540 }));
  const client = testClient(agent.address);
  onTestFinished(async () => {
    for (const name of Object.keys(ports)) await client.remove(instanceId(name));
    await agent.close();
  });
  for (const [name, port] of Object.entries(ports))
    await client.create(instanceId(name), mysqlSpec({ hostaddr, port, directory }));
}

const onServer = (port: number, work: (session: SqlSession) => Promise<void>): Promise<void> =>
  withMysql({ hostaddr, port, ...accountFor('management') }, AbortSignal.timeout(60_000), work);

test('a promoted node whose applier is stopped applies what it has received', async () => {
  await startServers();
  await onServer(ports.replica, async (replica) => {
    await followSource(replica, { hostaddr, port: ports.source }, accountFor('replication'));
    await stopApplier(replica);
    await onServer(ports.source, async (source) => {
      await makeWritable(source);
      await source.query('CREATE DATABASE received');
    });
    await expect.poll(() => receivedGtids(replica), { timeout: 20_000 }).not.toBe('');
    await leaveSource(replica);
    expect(await replica.query("SHOW DATABASES LIKE 'received'")).toHaveLength(1);
  });
});
