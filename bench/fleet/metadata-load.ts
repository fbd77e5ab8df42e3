import { setTimeout as sleep } from 'node:timers/promises';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { numberOf, type SqlSession } from '../../src/base/engines/sql.ts';
import { identityOf } from '../../src/base/system/process-identity.ts';
import { readMetadataCredentials } from '../../src/control/manager/secrets.ts';
import { usageOf } from '../idle/process-usage.ts';
import type { BenchInstallation } from '../support/installation.ts';

async function onMetadata<T>(
  { home }: BenchInstallation,
  work: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const metadata = await readMetadataCredentials(home);
  const [at] = metadata?.nodes ?? [];
  if (metadata === undefined || at === undefined) throw new Error('the home names no metadata server');
  return withMysql(
    { ...at, user: metadata.user, password: metadata.password },
    AbortSignal.timeout(300_000),
    work,
  );
}

/** Of all compute nodes, and of all other programs. */
export const statementsPerSecond = (
  installation: BenchInstallation,
  seconds: number,
): Promise<{ readonly compute: number; readonly others: number }> =>
  onMetadata(installation, async (session) => {
    await session.query('SET SESSION sql_log_off = ON, sql_log_bin = OFF');
    await session.query('TRUNCATE mysql.general_log');
    await session.query("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON");
    await sleep(seconds * 1000);
    await session.query('SET GLOBAL general_log = OFF');
    // The log has two rows for an EXECUTE that is sent as text.
    const [row = {}] = await session.query(
      `SELECT SUM(user_host LIKE '%kluster_compute%') AS compute, SUM(user_host NOT LIKE '%kluster_compute%') AS others
         FROM mysql.general_log WHERE command_type IN ('Query', 'Execute') AND argument NOT LIKE 'EXECUTE %'`,
    );
    return { compute: numberOf(row, 'compute') / seconds, others: numberOf(row, 'others') / seconds };
  });

export const computeConnections = (installation: BenchInstallation): Promise<number> =>
  onMetadata(installation, async (session) => {
    const found = await session.query(
      "SELECT 1 FROM information_schema.PROCESSLIST WHERE USER LIKE 'kluster_compute%'",
    );
    return found.length;
  });

/** Of the manager and the metadata server together. */
export async function percentOfCore(installation: BenchInstallation, seconds: number): Promise<number> {
  const [manager] = await installation.processes();
  const { metadata } = await installation.client.status();
  const both = [manager, metadata.nodes[0]?.pid].map((pid) => {
    const identity = typeof pid === 'number' ? identityOf(pid) : null;
    if (identity === null) throw new Error('the manager or the metadata server does not run');
    return identity;
  });
  const used = async (): Promise<number> =>
    (await Promise.all(both.map((one) => usageOf(one, both)))).reduce(
      (sum, { cpuSeconds }) => sum + cpuSeconds,
      0,
    );
  const before = await used();
  await sleep(seconds * 1000);
  return (100 * ((await used()) - before)) / seconds;
}
