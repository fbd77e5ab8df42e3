import { randomUUID } from 'node:crypto';
import { readFile, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { Fetch } from '../../../src/base/client/manager-connection.ts';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { etcdOf } from '../../../src/control/leadership/etcd-member.ts';
import { groupPorts } from '../../../src/control/manager/group-file.ts';
import { managerUrl, writeHomeConfig, type HomeConfig } from '../../../src/control/manager/home-config.ts';
import { ensureHome, homeAt, type Home } from '../../../src/control/manager/home.ts';
import { acceptInvitation, storeBundle } from '../../../src/control/manager/join.ts';
import { sendSignal } from '../../../src/base/system/process-identity.ts';
import { serverTrust } from '../../../src/control/cli/server-trust.ts';
import { trustingFetch } from '../../../src/control/cli/trusting-fetch.ts';
import { answered } from '../../chaos/support/answered.ts';
import { endEngines } from '../end-engines.ts';
import type { ManagerOrder } from '../manager-main.ts';
import { compiled, served, startServer, type ServerProcess } from '../server-process.ts';
import { templateCache } from '../template-cache.ts';

const port = 35_001;
/** On busy cores a leader can lose its lease at any time, and the next one may start later than a request waits. */
const electionsMs = 60_000;

/** A manager with its own home, in a process that can be killed and stopped. */
export class ManagerOfSeveral {
  readonly home: Home;
  readonly config: HomeConfig;
  readonly url: string;
  #process: ServerProcess | undefined;

  constructor(directory: string, hostaddr: string, tls: Pick<HomeConfig, 'tls'> = {}) {
    this.home = homeAt(directory);
    this.config = { bind: hostaddr, port, agentPort: 35_002, hostaddr, tokens: [], ...tls };
    this.url = managerUrl(this.config);
  }

  /** Calls the API of any manager, like the command line on this machine. */
  readonly fetch: Fetch = async (url, request) => {
    const { home, config } = this;
    return trustingFetch(await serverTrust({ environment: {}, home, config }, {}))(url, request);
  };

  get address(): string {
    return `${this.config.hostaddr}:${String(port)}`;
  }

  get process(): ServerProcess {
    if (this.#process === undefined) throw new Error(`the manager of ${this.address} was not started`);
    return this.#process;
  }

  async start(): Promise<void> {
    await ensureHome(this.home);
    const server = await startServer([process.execPath, compiled('manager-main')], this.home.managerLog);
    const order: ManagerOrder = { home: this.home.directory, environment: {} };
    server.tell(JSON.stringify(order));
    this.#process = server;
    const outcome = await served(server, { host: this.config.hostaddr, port });
    if (outcome === 'serving') return;
    const log = await readFile(this.home.managerLog, 'utf8');
    throw new Error(`the manager of ${this.address} ended: ${log.slice(-2000)}`);
  }

  async found(): Promise<void> {
    await ensureHome(this.home);
    await symlink(await templateCache(), join(this.home.agentDirectory, 'templates'));
    await writeHomeConfig(this.home, this.config);
    await this.start();
  }

  /** Returns when the other managers have added it. */
  async join(inviting: { readonly url: string }): Promise<void> {
    await ensureHome(this.home);
    const invitation = await answered(electionsMs, () => new ManagerClient({ url: inviting.url }).invite());
    const bundle = await acceptInvitation(invitation, new AbortController().signal);
    const ports = { consensusPort: groupPorts.consensus, channelPort: groupPorts.channel };
    await storeBundle(this.home, bundle, { config: this.config, ...ports });
    await this.start();
    const job = await runJob(new ManagerClient({ url: this.url, fetch: this.fetch }), 'raft_mission', {
      task_type: 'add_peer',
      peer: this.address,
    });
    if (job.status !== 'done')
      throw new Error(`${this.address} was not taken in: ${String(job.error?.message)}`);
  }

  async role(): Promise<string | undefined> {
    const url = `${managerUrl(this.config, 'http')}/healthz`;
    const answer = await fetch(url, { signal: AbortSignal.timeout(2000) }).catch(() => null);
    if (answer === null) return undefined;
    const { leader } = (await answer.json()) as { readonly leader?: boolean };
    return leader === true ? 'leader' : 'follower';
  }

  async end(): Promise<void> {
    this.#process?.signal('SIGCONT');
    await this.#process?.kill();
    const etcd = etcdOf(this.home.etcdDirectory);
    if (etcd !== undefined) sendSignal(etcd, 'SIGKILL');
    await endEngines(this.home.directory, []);
  }
}

/** Submits a job and waits for its end, also if the leader changes. */
export async function runJob(client: ManagerClient, jobType: string, paras: JsonObject): Promise<JobJson> {
  const options = { idempotencyKey: randomUUID() };
  const answer = await answered(electionsMs, () =>
    client.submit({ job_type: jobType, paras, user_name: 'test' }, options),
  );
  if (!('job_id' in answer)) throw new Error(`${jobType} is not a job`);
  return answered(electionsMs, () => ended(client, answer.job_id));
}

export async function ended(client: ManagerClient, id: number): Promise<JobJson> {
  for await (const event of client.watch(id)) {
    if (event.type === 'end') return client.job(id);
  }
  throw new Error(`job ${String(id)} has no end`);
}
