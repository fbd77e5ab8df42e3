import { cp, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { readTextFile } from '../../../src/base/system/json-file.ts';
import { catalogAccount } from '../../support/catalog/catalog-account.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { ProcessInstallation } from '../../support/installation-process.ts';
import { askDoctor, expectHealthy, isIdle } from '../../support/healthy.ts';
import { expectNothingLeft } from '../../support/nothing-left.ts';
import { expectWorkingCluster } from '../../support/working-cluster.ts';
import { answered } from './answered.ts';
import { victims, type Attempt } from './attempt.ts';
import type { ClusterShape, MissionCase, SweepState } from './mission-case.ts';
import { missionCases, sweepMachines } from './mission-cases.ts';
import { Random } from './random.ts';
import { StepKiller } from './step-killer.ts';
import { struck } from './strike.ts';
import { installOlderMysql } from '../../../scripts/setup/older-mysql.ts';
import { mysqlChoice, olderMysql, oldestMysql } from '../../support/update/mysql-versions.ts';

/** In each round the job passes at least one more fault point. No job has as many points where it fails. */
const maximumRounds = 40;

/** In ms; for a job without faults on a busy machine. */
const aloneMs = 300_000;

/** In ms; for a newly started manager on a busy machine. */
const answerMs = 120_000;

/** In ms; the manager may have to rebuild a node. */
const settleMs = 120_000;

export interface GroundOptions {
  readonly directory: string;
  readonly network: string;
  /** See `InstallationLayout`. */
  readonly portBlock?: number;
  readonly seed: number;
}

/** Result of an attempt. */
export interface Ended {
  readonly job: JobJson;
  readonly kills: number;
  /** Number of fault points that the jobs have reached. */
  readonly points: number;
  /** Number of jobs until one has passed all fault points. */
  readonly rounds: number;
}

/** An installation, and the cases that have already run on it. */
export class Ground {
  readonly #installation: ProcessInstallation;
  readonly #random: Random;
  readonly #seed: number;
  readonly #killer: StepKiller;
  /** Names of cases. All machines are registered from the start. */
  readonly #done = new Set<string>(['create_machine']);
  /** Null without a cluster. */
  #shape: ClusterShape | null = null;

  private constructor(installation: ProcessInstallation, seed: number) {
    this.#installation = installation;
    this.#seed = seed;
    this.#random = new Random(seed);
    this.#killer = new StepKiller(installation, this.#random);
  }

  static async prepare(options: GroundOptions, index: number, part: MissionCase['part']): Promise<Ground> {
    const { directory, network, seed, portBlock } = options;
    const own = join(directory, String(index));
    await mkdir(own);
    const metadataOnMachine = true;
    const layout = {
      network,
      metadataOnMachine,
      machines: sweepMachines,
      ...(part === 'updates' && { mysql: await twoPatchReleases() }),
      ...(portBlock === undefined ? {} : { portBlock }),
    };
    return new Ground(await ProcessInstallation.start(own, layout), seed);
  }

  /**
   * Repeats the job, and each time kills at fault points that were not reached before, until a job has passed
   * all of them.
   * @throws Error when a job does not end correctly, leaves something, or fails without a kill
   */
  async run(attempt: Attempt, index: number): Promise<Ended> {
    const { mission, victim } = attempt;
    for (const need of mission.needs ?? []) await this.#calmly(need);
    let kills = 0;
    for (let rounds = 1; rounds <= maximumRounds; rounds += 1) {
      await this.#define(mission.statements?.before);
      await this.#aside(mission.before);
      const ended = await this.#killing(attempt, index);
      kills += ended.kills;
      await this.#killer.settled();
      await this.#define(mission.statements?.after);
      expectEnd(ended.job, attempt, ended.kills);
      if (ended.job.status === 'done') this.#reached(mission);
      await this.#expectClean(mission);
      const isLast = victim === 'manager' || ended.kills === 0;
      if (isLast || isThrough(ended.job, attempt)) {
        return { job: ended.job, kills, rounds, points: await linesOf(this.#pointsFile(index)) };
      }
    }
    throw new Error(`it did not come through in ${String(maximumRounds)} attempts`);
  }

  async end(): Promise<void> {
    try {
      await this.#killer.settled();
    } finally {
      await this.#installation.end();
    }
  }

  /** Keeps the logs of the manager, the agents and the engines. */
  async keepLogs(directory: string): Promise<void> {
    const { logDirectory, dataDirectory } = this.#installation.home;
    await cp(logDirectory, directory, { recursive: true });
    const names = await readdir(dataDirectory, { recursive: true });
    for (const name of names.filter((one) => one.endsWith('.log') || one.endsWith('.err')))
      await cp(join(dataDirectory, name), join(directory, 'engines', name.replaceAll('/', '_')));
  }

  async #calmly(name: string): Promise<void> {
    const mission = missionCases.find((one) => one.name === name);
    if (mission === undefined) throw new Error(`there is no case ${name}`);
    if (this.#done.has(name)) return;
    for (const need of mission.needs ?? []) await this.#calmly(need);
    await this.#define(mission.statements?.before);
    await this.#alone(mission.jobType, mission.paras(await this.#state()));
    this.#reached(mission);
  }

  async #aside(job: MissionCase['before']): Promise<void> {
    const wanted = job?.(await this.#state());
    if (wanted !== undefined && wanted !== null) await this.#alone(wanted.jobType, wanted.paras);
  }

  async #alone(jobType: string, paras: JobJson['paras']): Promise<void> {
    const id = await this.#installation.submit(jobType, paras);
    const job = await this.#installation.ended(id, aloneMs);
    if (job.status !== 'done') throw new Error(`${jobType}, left alone, ended ${text(job)}`);
  }

  /** Runs statements as an application. */
  async #define(statements: readonly string[] = []): Promise<void> {
    const { cluster } = await this.#state();
    const [comp] = cluster?.comps ?? [];
    if (statements.length === 0 || cluster === null || comp === undefined) return;
    const scope = clusterScope(clusterId(cluster.cluster_id));
    const account = await catalogAccount(this.#installation.home, scope, 'application');
    // A killed engine may still be starting.
    const { hostaddr, port } = comp;
    const address = { hostaddr, port, ...account, connectTimeoutMs: answerMs, statementTimeoutMs: answerMs };
    const define = (): Promise<void> =>
      withPostgres(address, AbortSignal.timeout(answerMs), async (session) => {
        for (const statement of statements) await session.query(statement);
      });
    await eventually(define, answerMs);
  }

  #reached({ name, shape, ends = [] }: MissionCase): void {
    this.#done.add(name);
    for (const ended of ends) this.#done.delete(ended);
    if (shape !== undefined) this.#shape = shape(this.#shape);
  }

  async #state(): Promise<SweepState> {
    const { client, machines } = this.#installation;
    const { clusters, metadata } = await answered(answerMs, () => client.status());
    const [cluster = null, other = null] = clusters.toSorted((a, b) => a.cluster_id - b.cluster_id);
    const { jobs } = await answered(answerMs, () => client.jobs({ status: 'done', limit: 200 }));
    const lastDone = (jobType: string): number => jobs.find((job) => job.job_type === jobType)?.job_id ?? 0;
    return { cluster, other, metadata: metadata.nodes, machines, lastDone };
  }

  async #killing(attempt: Attempt, index: number): Promise<Pick<Ended, 'job' | 'kills'>> {
    const { mission, victim } = attempt;
    const { jobType } = mission;
    const paras = mission.paras(await this.#state());
    const faults = {
      mode: modeOf(attempt, this.#seed),
      file: this.#pointsFile(index),
    };
    if (victim === 'manager') return this.#installation.survive(jobType, paras, faults);
    const strike = (title: string | undefined) => this.#killer.kill(victim, title);
    return struck(this.#installation, { jobType, paras }, { faults, strike });
  }

  #pointsFile(index: number): string {
    return join(this.#installation.home.directory, `fault-points-${String(index)}`);
  }

  async #expectClean(mission: MissionCase): Promise<void> {
    await this.#expectHealthy().catch(async (error: unknown) => {
      if (mission.after === undefined || !(await this.#waitsForStart())) throw error;
    });
    if (mission.after !== undefined) {
      await this.#aside(mission.after);
      await this.#expectHealthy();
    }
    // The replicas of the metadata server stay, and there is no cluster beside them.
    if (mission.part === 'metadata') return;
    const { cluster } = await this.#state();
    if ((cluster === null) !== (this.#shape === null))
      throw new Error('there is a cluster too much, or one is gone');
    if (cluster === null || this.#shape === null) return expectNothingLeft(this.#installation);
    await expectWorkingCluster(this.#installation, cluster.cluster_id, this.#shape);
  }

  /** A group that loses a second member while one is stopped waits until an operator starts the stopped one. */
  async #waitsForStart(): Promise<boolean> {
    const { cluster } = await this.#state();
    return (cluster?.shards ?? []).some(
      ({ state, reason }) =>
        state === 'group_unknown' && reason?.includes('an operator has stopped') === true,
    );
  }

  async #expectHealthy(): Promise<void> {
    const { client } = this.#installation;
    try {
      await answered(answerMs, () => expectHealthy(client, settleMs, isIdle));
    } catch (error) {
      throw new Error(`it left ${JSON.stringify(await askDoctor(client), null, 1)}`, { cause: error });
    }
  }
}

/** Selects the fault points; this depends on the seed. */
function modeOf({ mission, victim, way, oneIn }: Attempt, seed: number): string {
  const { jobType } = mission;
  const verb = victim === 'manager' ? 'kill' : 'stop';
  const first =
    (seed + missionCases.indexOf(mission) + victims.indexOf(victim) + (way === 'done' ? 1 : 0)) % oneIn;
  const fails = [`fail:${jobType}:point-of-no-return:before`, `fail:${jobType}:end:before`];
  const where = oneIn === 1 ? `${verb}-everywhere` : `${verb}-sampled:${String(oneIn)}:${String(first)}`;
  return [where, ...(way === 'undone' ? fails : [])].join(',');
}

async function linesOf(file: string): Promise<number> {
  return ((await readTextFile(file)) ?? '').trim().split('\n').length;
}

const text = (job: JobJson): string => `${job.status}: ${JSON.stringify(job, null, 1)}`;

/** Whether the job has ended only as intended. */
function isThrough({ status, error }: JobJson, { way }: Attempt): boolean {
  return way === 'done' ? status === 'done' : error?.message.includes('fault injected') === true;
}

function expectEnd(job: JobJson, { mission, way, victim }: Attempt, kills: number): void {
  const wanted = way === 'undone' ? 'failed' : 'done';
  // A killed manager only delays the job. Other killed processes may be missing for longer than the job
  // waits.
  const mayFail = mission.mayFail === true || (victim !== 'manager' && kills > 0);
  if (job.status !== wanted && !(mayFail && job.status === 'failed'))
    throw new Error(`it ended ${text(job)}`);
  const left = job.steps.filter(({ state }) => state === 'undo_failed');
  if (left.length > 0 || job.error?.message.includes('Not undone') === true) {
    throw new Error(`it was not undone: ${text(job)}`);
  }
}

async function twoPatchReleases(): Promise<string> {
  await installOlderMysql();
  return (await mysqlChoice([await oldestMysql(), await olderMysql()])).directory;
}
