import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { readKeys } from '../../../src/agent/trust/read-keys.ts';
import { shutDownInstances } from '../../../src/agent/instances/shut-down.ts';
import type { Account } from '../../../src/base/core/agent-protocol.ts';
import { instanceId } from '../../../src/base/core/ids.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { isSuperReadOnly, makeWritable } from '../../../src/base/engines/mysql/replication/read-only.ts';
import { requireAcknowledgements } from '../../../src/base/engines/mysql/replication/semi-sync.ts';
import { EngineSqlError } from '../../../src/base/engines/sql-error.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { startAgent } from '../../../src/main/agent.ts';
import { accountFor, agentOptions, mysqlSpec, testClient } from '../../support/agent-fixture.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const address = { hostaddr: '127.0.53.13', port: 22_590 };
const id = instanceId('primary');

const as = (purpose: Account['purpose'], work: (session: SqlSession) => Promise<void>): Promise<void> =>
  withMysql({ ...address, ...accountFor(purpose) }, AbortSignal.timeout(60_000), work);

async function prepareWhenClosed(session: SqlSession): Promise<void> {
  const deadline = performance.now() + 20_000;
  while (!(await isSuperReadOnly(session))) expect(performance.now()).toBeLessThan(deadline);
  await session.query("XA PREPARE 'late'");
}

test.for(['its agent', 'kluster down'])(
  'a primary that %s stops confirms no branch that no replica has',
  async (by) => {
    const directory = await scratchDirectory();
    const options = await agentOptions(directory, { ...address, port: 22_580 });
    const { localPassword } = (await readKeys(options.secretFile, address.hostaddr)).keys;
    const agent = await startAgent(options);
    const client = testClient(agent.address);
    onTestFinished(async () => {
      await agent.close();
      await shutDownInstances({ ...options, localPassword, remove: true });
    });
    const stop = async (): Promise<unknown> => {
      if (by === 'its agent') return client.stop(id, 'fast');
      await agent.close();
      return shutDownInstances({ ...options, localPassword, remove: false });
    };
    const { logFile } = await client.create(id, mysqlSpec({ ...address, directory }));
    await as('management', async (session) => {
      await makeWritable(session);
      await session.query('CREATE DATABASE app');
      await session.query('CREATE TABLE app.t (id INT PRIMARY KEY)');
      await requireAcknowledgements(session, 1);
    });
    await as('compute', async (session) => {
      for (const statement of ["XA START 'late'", 'INSERT INTO app.t VALUES (1)', "XA END 'late'"])
        await session.query(statement);
      await Promise.all([expect(prepareWhenClosed(session)).rejects.toBeInstanceOf(EngineSqlError), stop()]);
    });
    // It was not simply killed.
    expect(await readFile(logFile, 'utf8')).toContain('Shutdown complete');
  },
);
