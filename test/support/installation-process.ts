import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AgentOptions } from '../../src/agent/agent.ts';
import { ManagerClient } from '../../src/base/client/manager.ts';
import { KlusterError } from '../../src/base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../src/base/core/json.ts';
import type { JobJson } from '../../src/base/core/api/rest-types.ts';
import { ensureHome, homeAt, type Home } from '../../src/control/manager/home.ts';
import {
  engineDirectories,
  writeHomeConfig,
  type HomeConfig,
} from '../../src/control/manager/home-config.ts';
import { installationSecret } from '../../src/control/manager/secrets.ts';
import { endEngines } from './end-engines.ts';
import {
  machineParas,
  mysqlDirectoryOf,
  portRange,
  type InstallationLayout,
  type TestMachine,
} from './installation.ts';
import { changeConfig } from './managers/change-config.ts';
import { expectHealthy } from './healthy.ts';
import { configureLoopback } from './loopback.ts';
import type { ManagerOrder } from './manager-main.ts';
import { compiled, served, startServer, type ServerProcess } from './server-process.ts';
import { templateCache } from './template-cache.ts';

export const managerPort = 35_001;
const agentPort = 35_002;
const pollMs = 20;

/** Faults that a manager injects into itself; see `src/control/jobs/fault-points.ts`. */
export interface Faults {
  readonly mode: string;
  /** Records the points at which a manager was killed. */
  readonly file: string;
}

/**
 * An installation whose manager and agents are separate processes, so that each can be killed at any moment.
 * Agents of several "machines" on loopback addresses share one home. The engines run until `close`.
 */
export class ProcessInstallation {
  readonly home: Home;
  readonly machines: readonly TestMachine[];
  readonly client: ManagerClient;
  readonly #network: string;
  readonly #enter: InstallationLayout['enter'];
  readonly #enterManager: readonly string[];
  readonly #portBlock: InstallationLayout['portBlock'];
  readonly #agents = new Map<string, ServerProcess>();
  #manager: ServerProcess | null = null;
  /** The next manager, which has loaded its code and waits. */
  #standby: Promise<ServerProcess> | null = null;
  #unconfigure: () => Promise<void> = () => Promise.resolve();

  private constructor(home: Home, layout: InstallationLayout) {
    this.home = home;
    this.#network = layout.network;
    this.#enter = layout.enter;
    this.#enterManager = layout.enterManager ?? [];
    this.#portBlock = layout.portBlock;
    this.machines = Array.from({ length: layout.machines }, (_, index) => {
      const hostaddr = `${layout.network}.${String(index + 11)}`;
      return {
        hostaddr,
        dataDirectory: join(home.dataDirectory, hostaddr),
        stateDirectory: join(home.directory, `agent-${String(index + 11)}`),
        ...mysqlDirectoryOf(layout, index),
      };
    });
    this.client = new ManagerClient({ url: `http://${layout.network}.1:${String(managerPort)}` });
  }

  /** Starts everything and registers every machine for storage and compute nodes. */
  static async start(directory: string, layout: InstallationLayout): Promise<ProcessInstallation> {
    const home = homeAt(directory);
    await ensureHome(home);
    await installationSecret(home);
    const hostaddr = `${layout.network}.1`;
    await writeHomeConfig(home, {
      bind: hostaddr,
      port: managerPort,
      agentPort,
      hostaddr: layout.metadataOnMachine === true ? `${layout.network}.11` : hostaddr,
      tokens: [],
      ...mysqlDirectoryOf(layout, 0),
      // No authentication is needed, because only this test can reach these addresses.
      ...(layout.enter === undefined ? {} : { auth: 'none' as const }),
    });
    await symlink(await templateCache(), join(home.agentDirectory, 'templates'));
    const installation = new ProcessInstallation(home, layout);
    try {
      await installation.#start();
    } catch (error) {
      await installation.end();
      throw error;
    }
    return installation;
  }

  async #start(): Promise<void> {
    if (this.#enter === undefined) {
      this.#unconfigure = await configureLoopback(this.machines.map(({ hostaddr }) => hostaddr));
    }
    for (const machine of this.machines) await mkdir(machine.dataDirectory, { recursive: true });
    await this.startProcesses();
    for (const machine of this.machines) await this.#register(machine);
  }

  /** Starts the manager and all agents, also after `end`. */
  async startProcesses(): Promise<void> {
    await Promise.all([
      this.startManager(),
      ...this.machines.map(({ hostaddr }) => this.startAgent(hostaddr)),
    ]);
  }

  /** Resolves when the manager answers or has ended, because with faults it may die during its start. */
  async startManager(faults?: Faults): Promise<void> {
    const environment =
      faults === undefined ? {} : { KLUSTER_FAULT_MODE: faults.mode, KLUSTER_FAULT_FILE: faults.file };
    const server = await (this.#standby ?? this.#loadManager());
    const order: ManagerOrder = { home: this.home.directory, environment };
    server.tell(JSON.stringify(order));
    this.#standby = faults === undefined ? null : this.#loadManager();
    this.#manager = server;
    const outcome = await served(server, { host: `${this.#network}.1`, port: managerPort });
    if (outcome !== 'serving' && outcome !== 'SIGKILL') {
      throw new Error(`the manager ended with ${String(outcome)}; see ${this.home.managerLog}`);
    }
  }

  #loadManager(): Promise<ServerProcess> {
    // The argument only shows to which directory the process belongs, for the cleanup after an interruption.
    const command = [...this.#enterManager, process.execPath, compiled('manager-main'), this.home.directory];
    return this.#clockFile('manager').then((clock) => startServer(command, this.home.managerLog, clock));
  }

  /** Changes the clock of the manager (and later managers) or of an agent by this number of ms. */
  async setClock(who: string, milliseconds: number): Promise<void> {
    const file = await this.#clockFile(who);
    const before = Number(await readFile(file, 'utf8'));
    await writeFile(file, String(before + milliseconds));
    const server = who === 'manager' ? this.#manager : this.#agents.get(who);
    server?.signal('SIGUSR2');
  }

  async #clockFile(who: string): Promise<string> {
    const file = join(this.home.directory, `clock-${who}`);
    if (!existsSync(file)) await writeFile(file, '0');
    return file;
  }

  async killManager(): Promise<void> {
    await this.#manager?.kill();
    this.#manager = null;
  }

  /** Kills the manager, and starts one with these members of `config.json`. */
  async restartManagerWith(change: Partial<HomeConfig>): Promise<void> {
    await changeConfig(this.home, change);
    await this.killManager();
    await this.startManager();
  }

  /** Resolves when the manager has died. */
  async managerEnded(): Promise<void> {
    await this.#manager?.ended;
  }

  async startAgent(hostaddr: string): Promise<void> {
    const machine = this.machine(hostaddr);
    const options: AgentOptions = {
      hostaddr,
      port: agentPort,
      stateDirectory: machine.stateDirectory,
      secretFile: this.home.secretFile,
      templateDirectory: await templateCache(),
      engineDirectories: engineDirectories(machine),
    };
    const log = join(this.home.logDirectory, `agent-${hostaddr}.log`);
    const program = [process.execPath, compiled('agent-main'), JSON.stringify(options)];
    const command = [...(this.#enter?.(hostaddr) ?? []), ...program];
    const server = await startServer(command, log, await this.#clockFile(hostaddr));
    this.#agents.set(hostaddr, server);
    const outcome = await served(server, { host: hostaddr, port: agentPort });
    if (outcome !== 'serving')
      throw new Error(`the agent of ${hostaddr} ended with ${String(outcome)}; see ${log}`);
  }

  /** Sends SIGKILL; the engines continue. */
  async killAgent(hostaddr: string): Promise<void> {
    await this.#agents.get(hostaddr)?.kill();
    this.#agents.delete(hostaddr);
  }

  /** Sends SIGSTOP or SIGCONT. A frozen agent accepts connections, but does not answer. */
  freezeAgent(hostaddr: string, frozen: boolean): void {
    this.#agents.get(hostaddr)?.signal(frozen ? 'SIGSTOP' : 'SIGCONT');
  }

  /** All running agents. */
  get agents(): ReadonlySet<string> {
    return new Set(this.#agents.keys());
  }

  /** By the addresses of their machines. */
  get agentPids(): ReadonlyMap<string, number | undefined> {
    return new Map([...this.#agents].map(([hostaddr, { pid }]) => [hostaddr, pid]));
  }

  /** Undefined without a running manager. */
  get managerPid(): number | undefined {
    return this.#manager?.isRunning === true ? this.#manager.pid : undefined;
  }

  get managerRuns(): boolean {
    return this.#manager?.isRunning === true;
  }

  machine(hostaddr: string): TestMachine {
    const machine = this.machines.find((candidate) => candidate.hostaddr === hostaddr);
    if (machine === undefined) throw new Error(`the test has no machine ${hostaddr}`);
    return machine;
  }

  async #register(machine: TestMachine): Promise<void> {
    const { hostaddr } = machine;
    for (const machineType of ['storage', 'computer'] as const) {
      const ports = portRange(machineType, this.machines.indexOf(machine), this.#portBlock);
      const job = await this.run('create_machine', machineParas(machine, machineType, ports));
      if (job.status !== 'done')
        throw new Error(`${hostaddr} was not registered: ${String(job.error?.message)}`);
    }
  }

  async submit(jobType: string, paras: JsonObject, idempotencyKey?: string): Promise<number> {
    const options = idempotencyKey === undefined ? {} : { idempotencyKey };
    const request = { job_type: jobType, paras, user_name: 'test' };
    const answer = await this.client.submit(request, options);
    if (!('job_id' in answer)) throw new Error(`${jobType} is not a job`);
    return answer.job_id;
  }

  /** Submits a job and waits for its end. */
  async run(jobType: string, paras: JsonObject): Promise<JobJson> {
    return this.ended(await this.submit(jobType, paras));
  }

  async ended(id: number, deadlineMs = 90_000): Promise<JobJson> {
    return this.when(id, 'ended', ({ phase }) => phase === 'ended', deadlineMs);
  }

  /** Returns the job as soon as it satisfies the condition. */
  async when(
    id: number,
    what: string,
    holds: (job: JobJson) => boolean,
    deadlineMs = 30_000,
  ): Promise<JobJson> {
    const deadline = performance.now() + deadlineMs;
    for (;;) {
      const job = await this.client.job(id);
      if (holds(job)) return job;
      if (performance.now() > deadline || job.phase === 'ended')
        throw new Error(`job ${String(id)} is not "${what}": ${JSON.stringify(job, null, 1)}`);
      await sleep(pollMs);
    }
  }

  /**
   * Submits a job to managers that kill themselves at the points in `faults`. Starts the next manager each
   * time, until one sees the end of the job. Returns the job and the number of dead managers.
   */
  async survive(
    jobType: string,
    paras: JsonObject,
    faults: Faults,
  ): Promise<{ readonly job: JobJson; readonly kills: number }> {
    const key = randomUUID();
    await this.killManager();
    for (let kills = 0; kills < maximumKills; kills += 1) {
      await this.startManager(faults);
      const job = await Promise.race([this.#submitted(jobType, paras, key), this.#death()]);
      if (job !== null) {
        await this.killManager();
        await this.startManager();
        return { job: await this.client.job(job.job_id), kills };
      }
    }
    throw new Error(`${jobType} did not end in spite of ${String(maximumKills)} new managers`);
  }

  async #death(): Promise<null> {
    await this.managerEnded();
    return null;
  }

  /** Null if the manager does not answer (any more). */
  async #submitted(jobType: string, paras: JsonObject, key: string): Promise<JobJson | null> {
    try {
      return await this.ended(await this.submit(jobType, paras, key));
    } catch (error) {
      const isGone = error instanceof KlusterError && error.kind === 'manager_unreachable';
      if (!isGone) throw error;
      await this.managerEnded();
      return null;
    }
  }

  /**
   * Fails if the doctor finds differences. Ends all processes; the files are deleted with the scratch
   * directory.
   */
  async close(): Promise<void> {
    try {
      const isWhole = this.#manager?.isRunning === true && this.#agents.size === this.machines.length;
      if (isWhole) await expectHealthy(this.client);
    } finally {
      await this.end();
    }
  }

  /** Like `close`, but without the doctor. */
  async end(): Promise<void> {
    await this.killManager();
    await (await this.#standby)?.kill();
    this.#standby = null;
    for (const hostaddr of this.#agents.keys()) await this.killAgent(hostaddr);
    await endEngines(this.home.directory, this.machines);
    await this.#unconfigure();
  }
}

/** Larger than the number of fault points in any job. */
const maximumKills = 150;
