import type { RequestListener } from 'node:http';
import type { Logger } from 'pino';
import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import type { HostPort } from '../../base/core/model.ts';
import { pause } from '../../base/core/timing.ts';
import { startPeriodic, type Periodic } from '../../base/system/periodic.ts';
import { adoptAuthority, keepAuthority, knownAuthorities, prepareAuthority } from './authority-change.ts';
import { authorityOrder, openNextAuthority, type AuthorityOrder } from './authority-order.ts';
import { ensureCertificate, managerIdentity, type CertificateFiles } from './certificates.ts';
import { Channel, type ChannelVerbs } from './channel.ts';
import { unlessUnreachable } from './etcd-client.ts';
import { Election, managerPlace, type ManagerPlace } from './election.ts';
import { EtcdMember, peerUrl, removeEtcd } from './etcd-member.ts';
import {
  channelOf,
  channelUrl,
  managerPeer,
  memberName,
  startedMembers,
  type GroupState,
  type ManagerPeer,
} from './group-state.ts';
import type { LeaderLease } from './leader-lease.ts';

export interface GroupOptions {
  /** Only its owner can read it. */
  readonly directory: string;
  readonly etcdDirectory: string;
  readonly logFile: string;
  /** Address of this manager's API. */
  readonly at: HostPort;
  readonly store: (state: GroupState) => Promise<void>;
  readonly logger: Logger;
  /** Called when the managers have another authority. */
  readonly onAuthority?: () => Promise<void>;
  /** Additional requests between managers. */
  readonly verbs?: ChannelVerbs;
}

const joinOrder = Type.Object({ initialCluster: Type.String() });
const leaderAnswer = Type.Object({ leader: Type.Union([managerPlace, Type.Null()]) });
const announceMs = 1000;
const forgottenMs = 5000;
const askMs = 1000;
const rememberMs = 5000;

interface Membership {
  readonly etcd: EtcdMember;
  readonly election: Election;
}

/**
 * This manager as a member of a group: knows the leader and the other managers, and takes part in the
 * consensus.
 */
export class Group {
  readonly #options: GroupOptions;
  readonly #channel: Channel;
  readonly #certificates: CertificateFiles;
  readonly #closing = new AbortController();
  readonly #candidates = new Map<string, { readonly peer: ManagerPeer; readonly seenAt: number }>();
  #state: GroupState;
  #membership: Membership | undefined;
  #waiting: Promise<void> = Promise.resolve();
  #changing: Promise<unknown> = Promise.resolve();
  readonly #remembering: Periodic;

  private constructor(
    options: GroupOptions,
    own: { readonly state: GroupState; readonly channel: Channel; readonly certificates: CertificateFiles },
  ) {
    this.#options = options;
    this.#state = own.state;
    this.#channel = own.channel;
    this.#certificates = own.certificates;
    this.#remembering = startPeriodic({
      intervalMs: rememberMs,
      firstMs: 0,
      work: () => this.#rememberOthers(),
    });
  }

  /** @param api handles API requests that other managers forward */
  static async open(options: GroupOptions, state: GroupState, api: RequestListener): Promise<Group> {
    const certificates = await ensureCertificate(options.directory, options.at.hostaddr);
    const channel = await Channel.open(certificates);
    const group = new Group(options, { state, channel, certificates });
    try {
      await channel.listen(channelOf(group.self), group.#verbs(), api);
      if (state.phase === 'waiting') group.#waiting = group.#announce();
      else await group.#enter(state.phase === 'surviving');
    } catch (error) {
      await group.close();
      throw error;
    }
    return group;
  }

  get self(): ManagerPeer {
    const { channelPort, consensusPort } = this.#state;
    return { ...this.#options.at, channelPort, consensusPort };
  }

  get state(): GroupState {
    return this.#state;
  }

  get channel(): Channel {
    return this.#channel;
  }

  /** Undefined while this manager waits to be added to the group. */
  get membership(): Membership | undefined {
    return this.#membership;
  }

  get pid(): number | null {
    return this.#membership?.etcd.pid ?? null;
  }

  /** Resolves when this manager becomes the leader; undefined if the signal was aborted before. */
  async win(signal: AbortSignal): Promise<LeaderLease | undefined> {
    while (!signal.aborted) {
      const membership = this.#membership;
      if (membership === undefined) await pause(100, signal);
      else {
        const leaderLease = await membership.election.win(signal);
        if (leaderLease !== undefined) return leaderLease;
      }
    }
    return undefined;
  }

  /** The current leader. Asks the other managers if this manager has lost contact with the majority. */
  async leader(): Promise<ManagerPlace | undefined> {
    const known = this.#membership?.election.leader;
    if (known !== undefined) return known ?? undefined;
    const answers = this.#state.managers.map(async (other) => {
      const answer = await this.#channel.ask(channelOf(other), 'leader', {}, askMs);
      if (Value.Check(leaderAnswer, answer) && answer.leader !== null) return answer.leader;
      throw new KlusterError('not_leader', `${other.hostaddr} knows no leader`);
    });
    // Without any answer there is no known leader, whatever the errors are.
    return Promise.any(answers).catch(() => undefined);
  }

  /** Managers that have recently announced that they wait to be added. */
  get candidates(): readonly ManagerPeer[] {
    const now = performance.now();
    return [...this.#candidates.values()]
      .filter(({ seenAt }) => now - seenAt < forgottenMs)
      .map(({ peer }) => peer);
  }

  /** This manager's part in a change of the authority. */
  async changeAuthority(order: AuthorityOrder): Promise<void> {
    const { directory, at } = this.#options;
    await this.#alone(async () => {
      switch (order.does) {
        case 'prepare':
          await prepareAuthority(directory, at.hostaddr, await openNextAuthority(directory, order.letter));
          break;
        case 'adopt':
          await adoptAuthority(directory, order.fingerprint);
          await this.#options.onAuthority?.();
          break;
        case 'keep':
          await keepAuthority(directory, at.hostaddr);
      }
      await this.#channel.reload(this.#certificates);
      if (order.does !== 'adopt') return;
      this.#channel.dropOthers();
      await this.#membership?.etcd.learnAuthority();
    });
  }

  /** Stores the addresses of the other managers, for times without contact to the majority. */
  async remember(managers: readonly ManagerPlace[]): Promise<void> {
    const others = managers
      .filter((manager) => memberName(manager) !== memberName(this.self))
      .map(({ hostaddr, port, channelPort }) => ({ hostaddr, port, channelPort }));
    if (JSON.stringify(others) !== JSON.stringify(this.#state.managers))
      await this.#store({ managers: others });
  }

  /** The etcd process keeps running. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([this.#waiting, this.#remembering.stop()]);
    await this.#changing.catch(() => undefined);
    await this.#channel.close();
    await this.#membership?.election.close();
    await this.#membership?.etcd.close();
  }

  #verbs(): ChannelVerbs {
    return {
      ...this.#options.verbs,
      leader: () => Promise.resolve({ leader: this.#membership?.election.leader ?? null }),
      // Whether this manager could lead now.
      ready: async () => {
        await this.#membership?.etcd.client.entries({ local: false });
        return { isMember: this.#membership !== undefined };
      },
      identity: async () => ({ publicKey: await managerIdentity(this.#options.directory) }),
      authorities: () => knownAuthorities(this.#options.directory),
      authority: async (body) => {
        if (!Value.Check(authorityOrder, body)) throw new KlusterError('bad_request', 'this is no order');
        await this.changeAuthority(body);
        return {};
      },
      candidate: (body) => {
        if (!Value.Check(managerPeer, body)) throw new KlusterError('bad_request', 'this is no manager');
        this.#candidates.set(memberName(body), { peer: body, seenAt: performance.now() });
        return Promise.resolve({});
      },
      join: async (body) => {
        if (!Value.Check(joinOrder, body)) throw new KlusterError('bad_request', 'initialCluster is missing');
        await this.#alone(() => this.#join(body.initialCluster));
        return {};
      },
      leave: async () => {
        await this.#alone(() => this.#leave());
        return {};
      },
    };
  }

  /** Runs changes of the membership in sequence. */
  #alone<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#changing.then(work, work);
    this.#changing = done.catch(() => undefined);
    return done;
  }

  async #join(initialCluster: string): Promise<void> {
    if (this.#membership !== undefined || this.#closing.signal.aborted) return;
    const { etcdDirectory: directory, logFile } = this.#options;
    await removeEtcd({ directory, logFile });
    await this.#store({ phase: 'member', initialState: 'existing', initialCluster });
    await this.#enter(false);
  }

  async #leave(): Promise<void> {
    const membership = this.#membership;
    if (membership === undefined || this.#closing.signal.aborted) return;
    await this.#store({ phase: 'waiting' });
    this.#membership = undefined;
    await membership.election.close();
    await membership.etcd.remove();
    this.#waiting = this.#announce();
  }

  async #enter(alone: boolean): Promise<void> {
    const { etcdDirectory, logFile, at, logger } = this.#options;
    const { consensusPort, initialCluster, initialState } = this.#state;
    const etcd = await EtcdMember.start(
      {
        directory: etcdDirectory,
        logFile,
        certificates: this.#certificates,
        name: memberName(at),
        hostaddr: at.hostaddr,
        peerPort: consensusPort,
        advertised: channelUrl(this.self),
        initialCluster:
          initialCluster === '' ? `${memberName(at)}=${peerUrl(at.hostaddr, consensusPort)}` : initialCluster,
        initialState,
        logger,
      },
      { alone },
    );
    this.#membership = { etcd, election: new Election({ etcd: etcd.client, self: this.self, logger }) };
    if (alone) {
      await etcd.ready();
      await this.#store({ phase: 'member', managers: [] });
    }
    etcd.removed.addEventListener(
      'abort',
      () => {
        void this.#alone(() => this.#leave()).catch((error: unknown) => {
          logger.error({ reason: errorText(error) }, 'leaving the group of managers did not end well');
        });
      },
      { once: true },
    );
  }

  async #store(change: Partial<GroupState>): Promise<void> {
    this.#state = { ...this.#state, ...change };
    await this.#options.store(this.#state);
  }

  /** Managers can be added or removed while this manager does not lead. */
  async #rememberOthers(): Promise<void> {
    const { etcd } = this.#membership ?? {};
    const members = etcd === undefined ? undefined : await unlessUnreachable(etcd.client.members());
    if (members !== undefined) await this.remember(startedMembers(members));
  }

  /** Announces to the leader that this manager can be added, until this has happened. */
  async #announce(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted && this.#state.phase === 'waiting') {
      const leader = await this.leader();
      if (leader !== undefined)
        await this.#channel.ask(channelOf(leader), 'candidate', this.self, askMs).catch(() => undefined);
      await pause(announceMs, signal);
    }
  }
}
