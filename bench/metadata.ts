import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import type { Credential } from '../src/control/catalog/trust/credentials.ts';
import type { HostPort } from '../src/base/core/model.ts';
import type { MetadataNodeJson } from '../src/base/core/api/rest-types.ts';
import { answered } from '../test/chaos/support/answered.ts';
import { expectHealthy, isIdle } from '../test/support/healthy.ts';
import { summary } from './failover/figures.ts';
import { Writer } from './failover/writer.ts';
import { metadataTargets } from './metadata/targets.ts';
import type { BenchOptions } from './options.ts';
import { medianAndHighest, roundsOf, shown, type Result } from './page/result.ts';
import { BenchInstallation } from './support/installation.ts';
import { rounded } from './support/statistics.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * Effects of a lost, hanging or moved metadata primary on everything that needs the metadata: API requests,
 * jobs, DDL, sequences and commits over several shards. For comparison: a row of one shard, which needs no
 * metadata.
 */
const network = '127.0.24';
const machines = [1, 2, 3].map((host) => `${network}.${String(host)}`);
const defaultRounds = 3;
const settleMs = 500;
const recoveryMs = 60_000;
const wholeMs = 180_000;
const numbersOfRound = 1_000_000;
const login = { user: 'abc', password: 'An0ther-Secret' };

type Repair = () => void;

/** Results of one client. */
interface Seen {
  /** In ms; the longest time without success. */
  readonly gapMs: number;
  readonly failed: number;
}

const signalled = ({ pid }: MetadataNodeJson, signal: NodeJS.Signals): void => {
  if (pid === null) throw new Error('the process of the metadata primary is not known');
  process.kill(pid, signal);
};

const scenarios: Readonly<
  Record<string, (primary: MetadataNodeJson, installation: BenchInstallation) => Repair | Promise<Repair>>
> = {
  'kill -9': (primary) => {
    signalled(primary, 'SIGKILL');
    return () => undefined;
  },
  SIGSTOP: (primary) => {
    signalled(primary, 'SIGSTOP');
    return () => signalled(primary, 'SIGCONT');
  },
  'planned switchover': async ({ hostaddr, port }, installation) => {
    await installation.run('manual_switch', {
      cluster_id: '-1',
      master_hostaddr: `${hostaddr}_${String(port)}`,
    });
    return () => undefined;
  },
};

export async function benchMetadata({ rounds = defaultRounds, quick }: BenchOptions): Promise<Result> {
  const figures = new Map<string, { readonly gaps: number[]; failed: number }>();
  const clients = new Set<string>();
  await withWorkspace(machines, async (directory) => {
    const [manager = ''] = machines;
    const failover = { fastPerHour: 1_000_000 };
    const installation = await BenchInstallation.start(directory, { manager, machines, failover });
    await installation.run('create_cluster', {
      ha_mode: 'no_rep',
      shards: '2',
      nodes: '1',
      comps: '1',
      computer_user: login.user,
      computer_password: login.password,
    });
    await installation.run('add_nodes', { cluster_id: '-1', nodes: '2' });
    await makeTables(installation);
    for (let round = 1; round <= (quick ? 1 : rounds); round += 1) {
      for (const [index, name] of Object.keys(scenarios).entries()) {
        const first = (round * Object.keys(scenarios).length + index) * numbersOfRound;
        for (const [what, { gapMs, failed }] of await strikeOnce(installation, name, first)) {
          clients.add(what);
          const key = `${name}: ${what}`;
          const known = figures.get(key) ?? { gaps: [], failed: 0 };
          known.gaps.push(gapMs);
          known.failed += failed;
          figures.set(key, known);
          const load = rounded(loadavg()[0] ?? 0, 1);
          console.log(
            JSON.stringify({ bench: 'metadata', scenario: name, round, what, gapMs, failed, load }),
          );
        }
      }
    }
  });
  report(figures);
  const faults = Object.keys(scenarios);
  const rows = [...clients].map((what) => {
    const seen = faults.map((name) => figures.get(`${name}: ${what}`) ?? { gaps: [], failed: 0 });
    const outages = seen.map(({ gaps }) => medianAndHighest(gaps.map((ms) => ms / 1000)));
    return [what, ...outages, shown(seen.reduce((total, { failed }) => total + failed, 0))];
  });
  return {
    table: [['outage, s: median (highest)', ...faults, 'errors'], ...rows],
    method: `${roundsOf(quick ? 1 : rounds)}.`,
  };
}

async function strikeOnce(
  installation: BenchInstallation,
  name: string,
  first: number,
): Promise<ReadonlyMap<string, Seen>> {
  const scenario = scenarios[name];
  if (scenario === undefined) throw new Error(`there is no scenario ${name}`);
  const writers = new Map<string, Writer>();
  const api = { url: installation.client.url, machine: machines.at(-1) ?? '' };
  for (const [what, target] of metadataTargets(api, await compute(installation)))
    writers.set(what, new Writer(target, first));
  const all = [...writers.values()];
  const untilWritten = () => Promise.all(all.map((writer) => writer.untilWritten(recoveryMs)));
  await untilWritten();
  await sleep(settleMs);
  const struckAt = performance.now();
  try {
    const repair = await scenario(await metadataPrimary(installation), installation);
    await sleep(settleMs);
    await untilWritten().finally(repair);
  } finally {
    await Promise.all(all.map((writer) => writer.stop()));
  }
  await untilWhole(installation);
  return new Map(
    [...writers].map(([what, writer]) => [
      what,
      { gapMs: rounded(writer.longestGapMs(struckAt), 0), failed: writer.failed },
    ]),
  );
}

/** Waits until no node is being copied and the manager has nothing to repair. */
async function untilWhole({ client }: BenchInstallation): Promise<void> {
  const deadline = performance.now() + wholeMs;
  for (let state = ''; state !== 'healthy';) {
    if (performance.now() > deadline) throw new Error(`the metadata cluster stays ${state}`);
    await sleep(settleMs);
    await answered(wholeMs, () => expectHealthy(client, wholeMs, isIdle));
    state = (await answered(wholeMs, () => client.status())).metadata.state ?? '';
  }
}

async function metadataPrimary({ client }: BenchInstallation): Promise<MetadataNodeJson> {
  const primary = (await client.status()).metadata.nodes.find(({ role }) => role === 'source');
  if (primary === undefined) throw new Error('the metadata cluster has no primary');
  return primary;
}

async function compute({ client }: BenchInstallation): Promise<HostPort & Credential> {
  const comp = (await client.status()).clusters[0]?.comps[0];
  if (comp === undefined) throw new Error('the cluster has no compute node');
  return { hostaddr: comp.hostaddr, port: comp.port, ...login };
}

async function makeTables(installation: BenchInstallation): Promise<void> {
  const { hostaddr: host, port } = await compute(installation);
  const client = new Client({ host, port, ...login, database: 'postgres' });
  await client.connect();
  try {
    await client.query('CREATE SEQUENCE numbers');
    await client.query(
      'CREATE TABLE spread (part int, id bigint, PRIMARY KEY (part, id)) PARTITION BY LIST (part)',
    );
    for (const part of ['1', '2'])
      await client.query(
        `CREATE TABLE spread_${part} PARTITION OF spread FOR VALUES IN (${part}) WITH (shard = ${part})`,
      );
  } finally {
    await client.end();
  }
}

function report(figures: ReadonlyMap<string, { readonly gaps: readonly number[]; readonly failed: number }>) {
  const table = Object.fromEntries(
    [...figures].map(([what, { gaps, failed }]) => [what, { ...summary(gaps), failed }]),
  );
  console.log('milliseconds without success');
  console.table(table);
  console.log(JSON.stringify({ bench: 'metadata', figures: table }));
}
