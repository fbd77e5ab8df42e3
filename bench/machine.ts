import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { MachineNetwork } from '../test/support/machines/machine-network.ts';
import { summary } from './failover/figures.ts';
import { ComputeTarget } from './failover/targets.ts';
import { Writer, type WriteTarget } from './failover/writer.ts';
import { apiOf } from './machine/joined-machines.ts';
import { ThreeMachines } from './machine/three-machines.ts';
import type { BenchOptions } from './options.ts';
import { medianAndHighest, roundsOf, shown, type Result } from './page/result.ts';
import { percentile, rounded } from './support/statistics.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * How long the API and writes are unavailable when one of three machines vanishes: the one with the metadata primary
 * and the primary of the shard. In every second round it also has the leading manager. The clients use the other two
 * machines.
 */
const prefix = '10.231.75';
const defaultRounds = 4;
const settleMs = 500;
const recoveryMs = 60_000;
const rowsOfRound = 1_000_000;

/** The role of the manager on the lost machine. */
const roles = ['leader', 'follower'] as const;

interface Round {
  readonly manager: (typeof roles)[number];
  /** In ms; the longest time without an answer of the API. */
  readonly api: number;
  /** In ms; the longest time without a successful change through the API. */
  readonly changes: number;
  /** In ms; the longest time without an acknowledged write. */
  readonly writes: number;
  /** Number of acknowledged rows that are missing. */
  readonly lost: number;
  /** Number of failed statements. */
  readonly failed: number;
}

export async function benchMachine({ rounds = defaultRounds, quick }: BenchOptions): Promise<Result> {
  const network = await MachineNetwork.make(prefix, 3);
  const seen: Round[] = [];
  await withWorkspace(
    [],
    async (directory) => {
      const installation = await ThreeMachines.start(directory, network);
      for (let round = 1; round <= (quick ? 1 : rounds); round += 1) {
        const result = await loseOne(installation, round);
        seen.push(result);
        const load = rounded(loadavg()[0] ?? 0, 1);
        console.log(JSON.stringify({ bench: 'machine', round, ...result, load }));
      }
    },
    async () => {
      report(seen);
      await network.close();
    },
  );
  return resultOf(seen);
}

/** Gives the machine of this round its roles. */
async function arrange(installation: ThreeMachines, round: number) {
  const { machines } = installation;
  const at = round % machines.length;
  const [lost, one, other] = [...machines.slice(at), ...machines.slice(0, at)];
  if (lost === undefined || one === undefined || other === undefined) throw new Error('there are three');
  const manager: Round['manager'] = round % 2 === 1 ? 'leader' : 'follower';
  // One of the two followers has the leader of etcd, so the lost one changes.
  const survivor = round % 4 === 0 ? one : other;
  await installation.untilWhole();
  await installation.gatherPrimaries(lost);
  await installation.lead(manager === 'leader' ? lost : survivor);
  await installation.untilWhole();
  return { manager, lost, one, other };
}

async function loseOne(installation: ThreeMachines, round: number): Promise<Round> {
  const { manager, lost, one, other } = await arrange(installation, round);
  const api = apiOf([one]);
  const reader = new Writer(
    asking(() => api.clusters()),
    1,
  );
  const rename = (id: number) =>
    api.submit({ job_type: 'rename_cluster', paras: { cluster_id: '1', nick_name: `n${String(id)}` } });
  const changer = new Writer(asking(rename), 1);
  const writer = new Writer(new ComputeTarget(await installation.computeNode(other)), round * rowsOfRound);
  const clients = [reader, changer, writer];
  const untilAll = () => Promise.all(clients.map((client) => client.untilWritten(recoveryMs)));
  let lostAt = 0;
  try {
    await untilAll();
    await sleep(settleMs);
    lostAt = performance.now();
    await lost.vanish();
    await sleep(settleMs);
    await untilAll();
  } finally {
    await Promise.all(clients.map((client) => client.stop()));
  }
  const missing = await installation.lost(other, writer.acknowledged);
  await lost.comeBack();
  return {
    manager,
    api: rounded(reader.longestGapMs(lostAt), 0),
    changes: rounded(changer.longestGapMs(lostAt), 0),
    writes: rounded(writer.longestGapMs(lostAt), 0),
    lost: missing.length,
    failed: writer.failed,
  };
}

/** Requests that only the leader can answer. */
const asking = (request: (id: number) => Promise<unknown>): WriteTarget => ({
  write: async (id) => {
    await request(id);
  },
  close: () => Promise.resolve(),
});

function report(rounds: readonly Round[]): void {
  const sum = (count: (round: Round) => number): number =>
    rounds.reduce((total, round) => total + count(round), 0);
  const figures = Object.fromEntries(
    roles.flatMap((role) => {
      const own = rounds.filter(({ manager }) => manager === role);
      if (own.length === 0) return [];
      return [
        [`${role}: answers of the API`, summary(own.map(({ api }) => api))],
        [`${role}: changes through the API`, summary(own.map(({ changes }) => changes))],
        [`${role}: writes through a compute node`, summary(own.map(({ writes }) => writes))],
      ] as const;
    }),
  );
  console.log('milliseconds without success after the loss of a machine, by the role of its manager');
  console.table(figures);
  const rows = { lost: sum(({ lost }) => lost), failed: sum(({ failed }) => failed) };
  console.log(JSON.stringify({ bench: 'machine', figures, ...rows }));
}

function resultOf(rounds: readonly Round[]): Result {
  const rows = roles.flatMap((role) => {
    const own = rounds.filter(({ manager }) => manager === role);
    const times = (['api', 'changes', 'writes'] as const).map((client) =>
      medianAndHighest(own.map((round) => round[client])),
    );
    return own.length === 0 ? [] : [[`with the ${role}`, ...times]];
  });
  const longest = (client: 'api' | 'writes'): string =>
    shown(
      percentile(
        rounds.map((round) => round[client]),
        100,
      ),
    );
  const lost = rounds.reduce((total, round) => total + round.lost, 0);
  return {
    table: [['outage, ms: median (highest)', 'API reads', 'API changes', 'writes'], ...rows],
    method: `${roundsOf(rounds.length)}; ${shown(lost)} acknowledged writes lost.`,
    headline: `writes wait at most ${longest('writes')} ms, the API ${longest('api')} ms`,
  };
}
