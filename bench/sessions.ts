import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { generatePassword } from '../src/base/core/trust/seal.ts';
import { scramVerifier } from '../src/base/engines/postgres/scram.ts';
import { identityOf } from '../src/base/system/process-identity.ts';
import { usageOf } from './idle/process-usage.ts';
import type { BenchOptions } from './options.ts';
import { figureTable, roundsOf, shown, type Result } from './page/result.ts';
import { connectTo, pgbenchAt } from './support/application.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians, percentile } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** Many short sessions: how fast they open, their memory, and a compute node that is killed while many clients use it. */
const network = '127.0.65';
const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const defaultRounds = 3;
const sizes = {
  full: { sessions: 200, clients: 1000, seconds: 3 },
  quick: { sessions: 10, clients: 20, seconds: 1 },
} as const;
const read = 'SELECT note FROM one WHERE id = 1';
const againMs = 200;
const recoveryMs = 120_000;
const published = {
  'sessions per second, TLS': 'sessions with one read, TLS, 1/s',
  'the same through the pooler': 'through the pooler, TLS, 1/s',
  'sessions per second, quick client': 'quick client, 1/s',
  'the quick client through the pooler': 'quick client through the pooler, 1/s',
  'MiB per session, compute node': 'memory of a session on the compute node, MiB',
  'MiB per session, shard': 'memory of a session on the shard, MiB',
  'compute node killed: ms until all clients read again':
    'after a kill of the compute node: all clients have read, ms',
};

export async function benchSessions(options: BenchOptions): Promise<Result> {
  const { sessions, clients, seconds } = options.quick ? sizes.quick : sizes.full;
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    const shape = { ha_mode: 'rbr', shards: '1', nodes: '3', comps: '1', install_pooler: 'on' };
    await installation.run('create_cluster', shape);
    const [direct, pooler] = [
      await installation.urlOf('--application'),
      await installation.urlOf('--pooler'),
    ];
    const first = await connectTo(direct);
    await first.query("CREATE TABLE one (id int PRIMARY KEY, note text); INSERT INTO one VALUES (1, 'a')");
    await first.end();
    const script = join(directory, 'read.sql');
    await writeFile(script, read);
    const asQuick = await quickRole(installation);
    const connects = async (url: URL, sslMode: 'require' | 'disable'): Promise<number> =>
      (await pgbenchAt(url)).rate(
        ['--connect', '--client=8', '--jobs=4', `--time=${String(seconds)}`, `--file=${script}`],
        { PGSSLMODE: sslMode },
      );
    const seen: Figures[] = [];
    for (let round = 1; round <= (options.rounds ?? defaultRounds); round += 1)
      seen.push({
        'sessions with one read, TLS, 1/s': await connects(direct, 'require'),
        'through the pooler, TLS, 1/s': await connects(pooler, 'require'),
        'quick client, 1/s': await connects(asQuick(direct), 'disable'),
        'quick client through the pooler, 1/s': await connects(asQuick(pooler), 'disable'),
        'quick client through the pooler, TLS, 1/s': await connects(asQuick(pooler), 'require'),
        ...(await memoryOfSessions(installation, direct, sessions)),
        ...(await killComputeNode(installation, pooler, clients)),
      });
    report('sessions', medians(seen), {
      'through the pooler, TLS, 1/s': { atLeast: 1000 },
      'quick client through the pooler, 1/s': { atLeast: 1000 },
    });
    return {
      table: figureTable(medians(seen), published),
      method: `${roundsOf(seen.length)}; ${shown(clients)} clients at the kill.`,
    };
  });
}

/**
 * Creates a role whose clients hash the password once instead of 4096 times. Otherwise pgbench needs most of the processor time
 * for this, which real clients spend on their own machines. The work of the servers is the same.
 * @returns a function that gives a URL this role
 */
async function quickRole(installation: BenchInstallation): Promise<(url: URL) => URL> {
  const password = generatePassword();
  const superuser = await connectTo(await installation.urlOf());
  const verifier = superuser.escapeLiteral(scramVerifier(password, 1));
  await superuser.query(`CREATE ROLE quick LOGIN PASSWORD ${verifier}; GRANT SELECT ON one TO quick`);
  await superuser.end();
  return (url) => Object.assign(new URL(url), { username: 'quick', password });
}

async function processesOf(installation: BenchInstallation) {
  const [cluster] = await installation.client.clusters();
  const pids = [cluster?.comps[0]?.pid, cluster?.shards[0]?.nodes.find(({ role }) => role === 'source')?.pid];
  const [compute, primary] = pids.map((pid) => (typeof pid === 'number' ? identityOf(pid) : null));
  if (!compute || !primary) throw new Error('a server of the cluster does not run');
  return { compute, primary };
}

/** Opens sessions, lets each read a row, and closes them after `work`. */
async function withSessions<T>(url: URL, count: number, work: (all: Client[]) => Promise<T>): Promise<T> {
  const all: Client[] = [];
  try {
    while (all.length < count) {
      const session = await connectTo(url);
      all.push(session);
      await session.query(read);
    }
    return await work(all);
  } finally {
    await Promise.all(all.map((session) => session.end()));
  }
}

async function memoryOfSessions(installation: BenchInstallation, url: URL, count: number): Promise<Figures> {
  const { compute, primary } = await processesOf(installation);
  const mebibytes = async () => ({
    compute: (await usageOf(compute, [])).proportionalKib / 1024,
    primary: (await usageOf(primary, [])).proportionalKib / 1024,
  });
  const before = await mebibytes();
  const after = await withSessions(url, count, mebibytes);
  return {
    'memory of a session on the compute node, MiB': (after.compute - before.compute) / count,
    'memory of a session on the shard, MiB': (after.primary - before.primary) / count,
  };
}

/** All clients read at the moment of the kill. A client whose session has ended opens a new one. */
async function killComputeNode(
  installation: BenchInstallation,
  pooler: URL,
  count: number,
): Promise<Figures> {
  const { compute } = await processesOf(installation);
  return withSessions(pooler, count, async (all) => {
    const killedAt = performance.now();
    let failures = 0;
    process.kill(compute.pid, 'SIGKILL');
    const untilRead = async (session: Client): Promise<number> => {
      let attempt: Promise<unknown> = session.query(read);
      while (!(await attempt.then(Boolean, () => false))) {
        if (performance.now() - killedAt > recoveryMs) throw new Error('a client cannot read any more');
        failures += 1;
        attempt = sleep(againMs).then(() => withSessions(pooler, 1, () => Promise.resolve(true)));
      }
      return performance.now() - killedAt;
    };
    const waits = await Promise.all(all.map(untilRead));
    return {
      'after a kill of the compute node: first read, ms': percentile(waits, 0),
      'after a kill of the compute node: all clients have read, ms': percentile(waits, 100),
      'after a kill of the compute node: failed attempts': failures,
    };
  });
}
