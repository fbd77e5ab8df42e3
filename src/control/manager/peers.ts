import { join } from 'node:path';
import type { IncomingMessage, RequestListener } from 'node:http';
import type { Logger } from 'pino';
import Type from 'typebox';
import Value from 'typebox/value';
import type { OutsideRecord } from '../catalog/outside-record.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { roles } from '../../base/core/api/roles.ts';
import type { Caller } from '../http/access.ts';
import { sameAddress, type HostPort } from '../../base/core/model.ts';
import { pause } from '../../base/core/timing.ts';
import { assertPortsFree } from '../../base/system/ports.ts';
import type { OtherManagers } from '../http/leadership.ts';
import type { ManagerGroup, ManagerPeer, ManagersAuthority, MetadataHost } from '../jobs/services.ts';
import { ensureAuthority } from '../leadership/certificates.ts';
import { removeEtcd } from '../leadership/etcd-member.ts';
import { Group } from '../leadership/group.ts';
import { channelOf, type GroupState } from '../leadership/group-state.ts';
import { passOn } from '../leadership/pass-on.ts';
import type { EtcdClient } from '../leadership/etcd-client.ts';
import type { LeaderLease } from '../leadership/leader-lease.ts';
import { managersAuthority } from '../leadership/managers-authority.ts';
import { Membership } from '../leadership/membership.ts';
import { sharedRecord, sharedRecords, type SharedRecordName } from '../leadership/shared-record.ts';
import { groupPorts, readGroupState, writeGroupState } from './group-file.ts';
import type { Home } from './home.ts';
import { apiHost, type HomeConfig } from './home-config.ts';
import { serveHost, type HostCall } from './host-call.ts';
import { outsideFile } from './outside-file.ts';

const hostAnswer = Type.Object({ result: Type.Unknown() });
const caller = Type.Object({
  name: Type.String(),
  role: Type.Enum([...roles]),
  revocable: Type.Optional(Type.String()),
  clusters: Type.Optional(Type.Array(Type.Integer())),
  from: Type.Optional(Type.String()),
});
const callerHeader = 'x-kluster-caller';
const invitationSeconds = 3600;
const electionMs = 10_000;
const pollMs = 50;
const portAttempts = 100;

export interface PeersOptions {
  readonly home: Home;
  readonly config: HomeConfig;
  readonly logger: Logger;
  /** Called when the managers have another authority, which also signs the certificate of the API. */
  readonly onAuthority?: () => Promise<void>;
}

/**
 * The other managers of the installation. This manager may be the only one at first; others may join while it
 * runs.
 */
export class Peers implements OtherManagers, ManagerGroup {
  readonly authority: ManagersAuthority;
  readonly #options: PeersOptions;
  /** Where the records are while this is the only manager. */
  readonly #files: Readonly<Record<SharedRecordName, OutsideRecord>>;
  #api: RequestListener = (_request, response) => {
    response.writeHead(503, { 'x-kluster-not-leader': 'true' }).end();
  };
  #host: (() => Promise<MetadataHost>) | undefined;
  #group: Group | undefined;
  #founding: Promise<void> | undefined;
  #leaderLease: LeaderLease | undefined;
  /** Requests that came through the channel between managers, which accepts only certificates of their authority. */
  readonly #forwarded = new WeakSet<IncomingMessage>();

  private constructor(options: PeersOptions) {
    this.#options = options;
    const { home, config, onAuthority } = options;
    const own = {
      directory: home.managersDirectory,
      hostaddr: config.hostaddr,
      ...(onAuthority && { onAuthority }),
    };
    this.authority = managersAuthority(own, () => this.#group);
    const { metadataRecordFile, serverAuthorityRecordFile, machineSecretRecordFile } = home;
    this.#files = {
      metadata: outsideFile(metadataRecordFile),
      'server-authority': outsideFile(serverAuthorityRecordFile),
      'machine-secret': outsideFile(machineSecretRecordFile),
    };
  }

  static async open(options: PeersOptions): Promise<Peers> {
    const peers = new Peers(options);
    const state = await readGroupState(options.home);
    if (state !== undefined) peers.#group = await peers.#enter(state);
    return peers;
  }

  get exist(): boolean {
    return this.#group !== undefined;
  }

  async hasLeader(): Promise<boolean> {
    return (await this.#group?.leader()) !== undefined;
  }

  get group(): Group | undefined {
    return this.#group;
  }

  /** Gives the leader access to the metadata server of this manager, if this manager runs one. */
  setMetadataHost(host: () => Promise<MetadataHost>): void {
    this.#host = host;
  }

  /**
   * Calls the manager on the machine of the only metadata server.
   * @throws KlusterError manager_refused, manager_unreachable
   */
  async askMetadataHost(hostaddr: string, call: HostCall, deadlineMs: number): Promise<unknown> {
    const keeper = (await this.members()).find((member) => member.hostaddr === hostaddr);
    if (keeper === undefined)
      throw new KlusterError(
        'metadata',
        `no manager of this installation is on ${hostaddr}, where the metadata server is`,
      );
    const answer = await this.#joined().channel.ask(channelOf(keeper), 'metadata', call, deadlineMs);
    return Value.Parse(hostAnswer, answer).result;
  }

  /** Sets the API that handles requests forwarded by other managers. */
  serve(api: RequestListener): void {
    this.#api = api;
  }

  /**
   * Bootstraps the group, so that other managers can join. From then on a lease decides which manager leads.
   */
  async found(): Promise<void> {
    if (this.#group !== undefined) return;
    this.#founding ??= this.#found().finally(() => {
      this.#founding = undefined;
    });
    await this.#founding;
  }

  /** Stores an invitation. It expires after an hour. */
  async storeInvitation(id: string, secret: string): Promise<void> {
    const { etcd, leaderLease } = await this.#leading();
    const { id: lease } = await etcd.grantLease(invitationSeconds);
    await leaderLease.change([], [{ key: `invitation/${id}`, value: secret, lease }]);
  }

  /**
   * Removes an invitation and returns its secret, if `fits` accepts the secret. Each invitation works only
   * once.
   */
  async takeInvitation(id: string, fits: (secret: string) => boolean): Promise<string | undefined> {
    const { etcd, leaderLease } = await this.#leading();
    const key = `invitation/${id}`;
    const entry = (await etcd.entries({ local: false })).get(key);
    if (entry === undefined || !fits(entry.value)) return undefined;
    const isTaken = await leaderLease.change([{ key, entry }], [{ key, value: null }]);
    return isTaken ? entry.value : undefined;
  }

  async endInvitations(): Promise<void> {
    if (!this.exist) return;
    const { etcd, leaderLease } = await this.#leading();
    const keys = [...(await etcd.entries({ local: false })).keys()];
    for (const key of keys.filter((one) => one.startsWith('invitation/')))
      await leaderLease.change([], [{ key, value: null }]);
  }

  /** Sets the proof that this manager leads; undefined when it no longer leads. */
  setLease(leaderLease: LeaderLease | undefined): void {
    this.#leaderLease = leaderLease;
  }

  /**
   * A record that all managers can read without the metadata server: a local file while this is the only manager,
   * otherwise in etcd.
   */
  record(name: SharedRecordName): OutsideRecord {
    return {
      // Until the first leader with a lease has copied the record to etcd, only the local file has it.
      read: async (signal) => (await this.#recordNow(name).read(signal)) ?? this.#files[name].read(signal),
      replace: (before, after, signal) => this.#recordNow(name).replace(before, after, signal),
    };
  }

  /** Copies the records from local files to etcd, unless etcd has them already. */
  async shareRecords(signal: AbortSignal): Promise<void> {
    for (const name of sharedRecords) {
      const before = await this.#files[name].read(signal);
      const shared = this.#recordNow(name);
      if (before !== undefined && (await shared.read(signal)) === undefined)
        await shared.replace(undefined, before, signal);
    }
  }

  callerOf(request: IncomingMessage): Caller | undefined {
    // Clients can send the header too, so it counts only if a manager has sent it.
    if (!this.#forwarded.has(request)) return undefined;
    const header = request.headers[callerHeader];
    return Value.Parse(caller, JSON.parse(decodeURIComponent(String(header))));
  }

  async ask(...[request, options]: Parameters<OtherManagers['ask']>): Promise<IncomingMessage> {
    const headers = {
      ...request.headers,
      [callerHeader]: encodeURIComponent(JSON.stringify(request.caller)),
    };
    return passOn(this.#joined(), { ...request, headers }, options);
  }

  async close(): Promise<void> {
    await this.#founding?.catch(() => undefined);
    await this.#group?.close();
  }

  get self(): HostPort {
    const { hostaddr, port } = this.#options.config;
    return { hostaddr, port };
  }

  async members(): Promise<readonly ManagerPeer[]> {
    if (this.#group === undefined) return [{ ...this.self, channelPort: 0, consensusPort: 0 }];
    return this.#membership().members();
  }

  async apis(): Promise<readonly HostPort[]> {
    const { config } = this.#options;
    return (await this.members()).map(({ hostaddr, port }) => ({
      hostaddr: hostaddr === config.hostaddr && this.#group === undefined ? apiHost(config) : hostaddr,
      port,
    }));
  }

  async candidate(named: HostPort): Promise<ManagerPeer | undefined> {
    if (this.#group === undefined) return undefined;
    return this.#membership().candidate(named);
  }

  async isReady(peer: ManagerPeer): Promise<boolean> {
    return this.#membership().isReady(peer);
  }

  async add(peer: ManagerPeer, signal: AbortSignal): Promise<void> {
    await this.#membership().add(peer, signal);
  }

  async remove(peer: ManagerPeer, signal: AbortSignal): Promise<void> {
    await this.#membership().remove(peer, signal);
  }

  async handOver(to: ManagerPeer): Promise<void> {
    const election = this.#joined().membership?.election;
    if (election === undefined || this.#leaderLease === undefined || sameAddress(to, this.self)) return;
    await election.nameSuccessor(this.#leaderLease, to);
    this.#leaderLease.giveUp('another manager was asked to lead');
  }

  async relieve(peer: ManagerPeer): Promise<void> {
    await this.#joined().channel.ask(channelOf(peer), 'move-etcd-away', {}, electionMs);
  }

  /** Call it at the begin of a term: see `Membership.moveEtcdAway`. */
  async moveEtcdAway(): Promise<void> {
    await this.#membership().moveEtcdAway();
  }

  /** Waits for the first election, because a request may arrive right after the bootstrap of the group. */
  async #leading(): Promise<{ readonly etcd: EtcdClient; readonly leaderLease: LeaderLease }> {
    const group = this.#joined();
    const deadline = performance.now() + electionMs;
    for (;;) {
      const etcd = group.membership?.etcd.client;
      if (etcd !== undefined && this.#leaderLease?.isValid() === true)
        return { etcd, leaderLease: this.#leaderLease };
      if (performance.now() > deadline) throw new KlusterError('not_leader', 'this manager does not lead');
      await pause(pollMs, new AbortController().signal);
    }
  }

  #recordNow(name: SharedRecordName): OutsideRecord {
    const group = this.#group;
    if (group === undefined) return this.#files[name];
    return sharedRecord(name, {
      etcd: () => {
        if (group.membership !== undefined) return group.membership.etcd.client;
        throw new KlusterError('managers_unavailable', 'this manager has not been added by the others yet');
      },
      leaderLease: () => this.#leaderLease,
    });
  }

  #joined(): Group {
    if (this.#group !== undefined) return this.#group;
    throw new KlusterError(
      'peer_refused',
      'this manager is alone; invite one: `kluster machine invite --manager`',
    );
  }

  #membership(): Membership {
    return new Membership(this.#joined());
  }

  async #found(): Promise<void> {
    const { home, config } = this.#options;
    await ensureAuthority(home.managersDirectory);
    // An attempt that ended early may have left an etcd with other ports.
    await removeEtcd({ directory: home.etcdDirectory, logFile: etcdLog(home) });
    const consensusPort = await freePort(config.hostaddr, groupPorts.consensus);
    const state: GroupState = {
      phase: 'member',
      consensusPort,
      channelPort: await freePort(config.hostaddr, Math.max(groupPorts.channel, consensusPort + 1)),
      initialCluster: '',
      initialState: 'new',
      managers: [],
    };
    const group = await this.#enter(state);
    // Written last: if the manager dies before this line, it starts again as the only manager.
    await writeGroupState(home, state);
    this.#group = group;
  }

  async #enter(state: GroupState): Promise<Group> {
    const { home, logger, onAuthority } = this.#options;
    return Group.open(
      {
        directory: home.managersDirectory,
        etcdDirectory: home.etcdDirectory,
        logFile: etcdLog(home),
        at: this.self,
        store: (changed) => writeGroupState(home, changed),
        logger,
        ...(onAuthority && { onAuthority }),
        verbs: {
          metadata: async (body) => {
            if (this.#host === undefined)
              throw new KlusterError('metadata', 'this manager is still starting');
            return { result: await serveHost(await this.#host(), body) };
          },
          'move-etcd-away': () => this.moveEtcdAway().then(() => ({})),
        },
      },
      state,
      (request, response) => {
        this.#forwarded.add(request);
        this.#api(request, response);
      },
    );
  }
}

const etcdLog = (home: Home): string => join(home.logDirectory, 'etcd.log');

async function freePort(hostaddr: string, first: number): Promise<number> {
  for (let port = first; ; port += 1) {
    try {
      await assertPortsFree(hostaddr, [port]);
      return port;
    } catch (error) {
      const busy = error instanceof KlusterError && error.kind === 'port_busy';
      if (!busy || port >= first + portAttempts) throw error;
    }
  }
}
