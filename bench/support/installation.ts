import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ManagerClient } from '../../src/base/client/manager.ts';
import type { Json } from '../../src/base/core/json.ts';
import type { JobJson } from '../../src/base/core/api/rest-types.ts';
import { ensureHome, homeAt, type Home } from '../../src/control/manager/home.ts';
import { managerUrl, writeHomeConfig, type HomeConfig } from '../../src/control/manager/home-config.ts';
import { readLiveProcess } from '../../src/control/manager/process-file.ts';
import { installationSecret } from '../../src/control/manager/secrets.ts';
import { kluster, startKluster } from './kluster-program.ts';
import { shareTemplates } from './shared-templates.ts';
import { machineParas } from '../../test/support/installation.ts';

const agentPort = 35_002;
const portsOfMachine = 60;

/** An ended job, and how long its caller has waited. */
export interface TimedJob {
  readonly job: JobJson;
  /** In ms, from the request to the event of its end. */
  readonly wallMs: number;
}

interface BenchMachines {
  readonly manager: string;
  readonly machines: readonly string[];
  /** The network namespace of a machine; missing: all machines are in the namespace of this process. */
  readonly namespaceOf?: (machine: string) => string | undefined;
  readonly failover?: HomeConfig['failover'];
  /** Where agents search for MySQL. */
  readonly mysqlDirectory?: string;
}

/**
 * A normal installation: the manager and each agent are separate processes with their own home. Machines are
 * loopback addresses.
 */
export class BenchInstallation {
  /** Home of the manager. */
  readonly home: Home;
  readonly client: ManagerClient;
  readonly #agents: Home[] = [];

  private constructor(home: Home, client: ManagerClient) {
    this.home = home;
    this.client = client;
  }

  /**
   * Starts everything and registers every machine for storage and compute nodes. All files are below
   * `directory`.
   */
  static async start(directory: string, at: BenchMachines): Promise<BenchInstallation> {
    const home = homeAt(join(directory, 'm'));
    await ensureHome(home);
    await installationSecret(home);
    const config: HomeConfig = {
      bind: at.manager,
      port: 35_001,
      agentPort,
      hostaddr: at.manager,
      tokens: [],
      // Only namespaces of this host can reach it.
      ...(at.namespaceOf !== undefined && { auth: 'none' as const }),
      ...(at.failover !== undefined && { failover: at.failover }),
    };
    await writeHomeConfig(home, config);
    await shareTemplates(home);
    const url = managerUrl(config);
    await startKluster(['manager', '--home', home.directory], {
      healthUrl: `${url}/healthz`,
      logFile: home.managerLog,
    });
    const installation = new BenchInstallation(home, new ManagerClient({ url }));
    for (const [index, hostaddr] of at.machines.entries()) {
      const agentHome = homeAt(join(directory, `a${String(index + 1)}`));
      await ensureHome(agentHome);
      await copyFile(home.secretFile, agentHome.secretFile);
      await shareTemplates(agentHome);
      if (at.mysqlDirectory !== undefined)
        await writeHomeConfig(agentHome, { ...config, hostaddr, mysqlDirectory: at.mysqlDirectory });
      await startKluster(['agent', '--home', agentHome.directory, '--hostaddr', hostaddr, '--manager', url], {
        healthUrl: `http://${hostaddr}:${String(agentPort)}/v1/health`,
        logFile: agentHome.agentLog,
        namespace: at.namespaceOf?.(hostaddr),
      });
      installation.#agents.push(agentHome);
      await installation.#register(hostaddr, index, agentHome.dataDirectory);
    }
    return installation;
  }

  async #register(hostaddr: string, index: number, data: string): Promise<void> {
    for (const [machineType, firstPort] of [
      ['storage', 57_000],
      ['computer', 47_000],
    ] as const) {
      // Group replication uses its port on all addresses of the host, so each machine needs its own ports.
      const first = firstPort + index * portsOfMachine;
      const ports = `${String(first)}-${String(first + portsOfMachine - 1)}`;
      await this.run('create_machine', machineParas({ hostaddr, dataDirectory: data }, machineType, ports));
    }
  }

  /** The ids of the manager's process, and then of the agents'. */
  async processes(): Promise<readonly number[]> {
    const files = [this.home.managerPidFile, ...this.#agents.map((agent) => agent.agentPidFile)];
    const found = await Promise.all(files.map(readLiveProcess));
    return found.flatMap((one) => (one === undefined ? [] : [one.pid]));
  }

  /** The URL of a server of the only cluster, with its password. `which`: options of `kluster url`. */
  async urlOf(...which: readonly string[]): Promise<URL> {
    return new URL((await kluster('--home', this.home.directory, 'url', ...which)).trim());
  }

  /** Submits a job and waits for its end; throws if it fails. */
  async run(jobType: string, paras: Readonly<Record<string, Json>>, signal?: AbortSignal): Promise<TimedJob> {
    const start = performance.now();
    const reply = await this.client.submit({ job_type: jobType, paras, user_name: 'bench' });
    if (!('job_id' in reply)) throw new Error(`${jobType} is not a job`);
    for await (const event of this.client.watch(reply.job_id, { ...(signal && { signal }) }))
      if (event.type === 'end') break;
    const wallMs = performance.now() - start;
    const job = await this.client.job(reply.job_id);
    if (job.status !== 'done') throw new Error(`${jobType} ended ${job.status}: ${job.error?.message ?? ''}`);
    return { job, wallMs };
  }
}
