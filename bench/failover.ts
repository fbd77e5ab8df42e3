import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { MachineNetwork } from '../test/support/machines/machine-network.ts';
import { BenchCluster } from './failover/bench-cluster.ts';
import { Figures, type Round } from './failover/figures.ts';
import { plainGroupOutages } from './failover/plain-group.ts';
import { scenarios, type Repair, type Scenario, type Stage } from './failover/scenarios.ts';
import { ComputeTarget, DirectTarget } from './failover/targets.ts';
import { Writer } from './failover/writer.ts';
import type { BenchOptions } from './options.ts';
import type { Result } from './page/result.ts';
import { BenchInstallation } from './support/installation.ts';
import { rounded } from './support/statistics.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * How long clients cannot write when a shard loses its primary, or an operator moves it. One client uses a
 * compute node, one a proxy, and another one connects directly to the node that accepts writes. For comparison:
 * group replication with its default settings.
 */
const defaultRounds = 5;
const quickScenarios = 2;
const prefix = '10.231.24';
const recoveryDeadlineMs = 60_000;
/** In ms; both clients write for this time before the fault. */
const settleMs = 500;
const rowsOfRound = 100_000;
/** Number of plain groups that are measured in parallel, because most of their outage is waiting. */
const plainGroups = 2;

export async function benchFailover(options: BenchOptions): Promise<Result> {
  const figures = new Figures();
  const network = await MachineNetwork.make(prefix, 3);
  await withWorkspace(
    [],
    async (directory) => {
      const computer = `${prefix}.2`;
      const installation = await BenchInstallation.start(directory, {
        manager: `${prefix}.1`,
        machines: [...network.machines, computer],
        namespaceOf: (machine) => (machine === computer ? undefined : network.namespaceOf(machine)),
        failover: { fastPerHour: 1_000_000 },
      });
      const bench = { installation, network, computer, directory };
      await (options.quick ? quick(bench, figures) : measureAll(bench, options, figures));
    },
    async () => {
      figures.report();
      await network.close();
    },
  );
  return figures.result();
}

interface Bench {
  readonly installation: BenchInstallation;
  readonly network: MachineNetwork;
  readonly computer: string;
  readonly directory: string;
}

async function quick(bench: Bench, figures: Figures): Promise<void> {
  await measure(bench, { rounds: 1, scenarios: scenarios.slice(0, quickScenarios) }, figures);
}

/**
 * rbr is measured alone. Group replication with and without Kluster is measured in parallel, because its
 * failure detection takes seconds without load.
 */
async function measureAll(bench: Bench, options: BenchOptions, figures: Figures): Promise<void> {
  const { rounds = defaultRounds, haMode: only } = options;
  const of = (haMode: string): readonly Scenario[] =>
    scenarios.filter((scenario) => scenario.haMode === haMode);
  if (only !== 'mgr') await measure(bench, { rounds, scenarios: of('rbr') }, figures);
  if (only === 'rbr') return;
  const groups = Math.min(plainGroups, rounds);
  const outcomes = await Promise.allSettled([
    measure(bench, { rounds, scenarios: of('mgr') }, figures),
    ...Array.from({ length: groups }, (_, group) =>
      plainGroupOutages(bench.directory, group, (direct, index) => {
        const round = index * groups + group + 1;
        if (round > rounds) return false;
        figures.add({
          ...nothing,
          scenario: 'plain group replication, kill -9',
          round,
          direct,
          load: load(),
        });
        return round + groups <= rounds;
      }),
    ),
  ]);
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
}

const nothing = { compute: null, proxy: null, lost: 0, hung: 0, broken: 0, failed: 0 };
const load = (): number => rounded(loadavg()[0] ?? 0, 1);

interface Work {
  readonly rounds: number;
  readonly scenarios: readonly Scenario[];
}

/** The rounds alternate, so that other load on the machine affects all scenarios equally. */
async function measure({ installation, network, computer }: Bench, work: Work, into: Figures): Promise<void> {
  const haMode = work.scenarios[0]?.haMode ?? 'rbr';
  const cluster = await BenchCluster.create(installation, { haMode, storage: network.machines, computer });
  const order = Array.from({ length: work.rounds }, (_, round) =>
    work.scenarios.map((scenario) => ({ scenario, round: round + 1 })),
  ).flat();
  for (const [index, { scenario, round }] of order.entries()) {
    const began = performance.now();
    try {
      into.add({ ...(await strikeOnce({ cluster, network }, scenario, index * rowsOfRound)), round });
    } catch (error) {
      into.addUnfinished(scenario.name, error);
    }
    const seconds = rounded((performance.now() - began) / 1000, 1);
    console.error(
      `${scenario.name}, round ${String(round)} of ${String(work.rounds)}, took ${String(seconds)} s`,
    );
  }
  into.addLostInTheEnd(await cluster.lostSince());
  await cluster.remove();
}

/** Row numbers start at `first`. */
async function strikeOnce(stage: Stage, scenario: Scenario, first: number): Promise<Omit<Round, 'round'>> {
  const { cluster } = stage;
  await cluster.untilWhole();
  const throughComp = new ComputeTarget(await cluster.computeLogin());
  const compute = new Writer(throughComp, first);
  const direct = new Writer(new DirectTarget(await cluster.nodes(), cluster.management), first);
  const { at, login } = await cluster.proxy();
  const proxy = new Writer(new DirectTarget([at], login, 'proxied'), first);
  const all = [compute, direct, proxy];
  await Promise.all(all.map((writer) => writer.untilWritten(recoveryDeadlineMs)));
  await sleep(settleMs);
  const primary = await cluster.primary();
  const struckAt = performance.now();
  let repair: Repair = () => Promise.resolve();
  try {
    repair = await scenario.strike(primary, stage);
    // The outage is measured through the compute node alone, so that polling adds no load to the manager.
    await compute.untilWritten(recoveryDeadlineMs);
    await cluster.untilMoved(primary);
    await Promise.all(all.map((writer) => writer.untilWritten(recoveryDeadlineMs)));
  } finally {
    await repair();
    await Promise.all(all.map((writer) => writer.stop()));
  }
  const failed = compute.failed;
  const measuredLoad = load();
  await cluster.untilWhole();
  return {
    scenario: scenario.name,
    compute: rounded(compute.longestGapMs(struckAt), 0),
    direct: rounded(direct.longestGapMs(struckAt), 0),
    proxy: rounded(proxy.longestGapMs(struckAt), 0),
    lost:
      (await cluster.lost('audit', compute.acknowledged)) +
      (await cluster.lost('direct', direct.acknowledged)) +
      (await cluster.lost('proxied', proxy.acknowledged)),
    hung: throughComp.hung,
    broken: throughComp.broken,
    failed,
    load: measuredLoad,
  };
}
