import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import { colonAddress, sameAddress, type HostPort } from '../../base/core/model.ts';
import { sleep, until } from '../../base/core/timing.ts';
import {
  channelOf,
  isMeant,
  memberName,
  startedMembers,
  type GroupMember,
  type ManagerPeer,
} from './group-state.ts';
import { EtcdRefusal, type EtcdClient, type EtcdMemberView } from './etcd-client.ts';
import { peerUrl } from './etcd-member.ts';
import type { ManagerPlace } from './election.ts';
import type { Group } from './group.ts';

const readyAnswer = Type.Object({ isMember: Type.Literal(true) });
/** In ms; a new member must catch up, and an etcd that an earlier version has started refuses changes for some seconds after each. */
const changeMs = 30_000;
/** In ms; candidates announce themselves once a second. */
const announcementMs = 4000;
const lookMs = 100;
const askMs = 1000;
const startMs = 20_000;

/** Adds and removes managers. Each change can be repeated after any interruption. */
export class Membership {
  readonly #group: Group;

  constructor(group: Group) {
    this.#group = group;
  }

  get #etcd(): EtcdClient {
    const { membership } = this.#group;
    if (membership !== undefined) return membership.etcd.client;
    throw new KlusterError('not_leader', 'this manager does not belong to the group');
  }

  async members(): Promise<readonly GroupMember[]> {
    const members = startedMembers(await this.#etcd.members());
    await this.#group.remember(members);
    return members;
  }

  async find(named: HostPort): Promise<GroupMember | undefined> {
    return (await this.members()).find((member) => isMeant(member, named));
  }

  /** Finds a manager that waits to be added. Waits a moment, because it may have just started. */
  async candidate(named: HostPort): Promise<ManagerPeer | undefined> {
    const deadline = performance.now() + announcementMs;
    for (;;) {
      const found = this.#group.candidates.find((peer) => isMeant(peer, named));
      if (found !== undefined || performance.now() > deadline) return found;
      await sleep(lookMs, new AbortController().signal);
    }
  }

  /** Whether it answers and could lead now. */
  async isReady(manager: ManagerPlace): Promise<boolean> {
    return this.#group.channel.ask(channelOf(manager), 'ready', {}, askMs).then(
      (answer) => Value.Check(readyAnswer, answer),
      () => false,
    );
  }

  /** Adds a manager. It counts for the majority when it has caught up. */
  async add(peer: ManagerPeer, signal: AbortSignal): Promise<void> {
    const url = peerUrl(peer.hostaddr, peer.consensusPort);
    const own = async () => (await this.#etcd.members()).find(({ peerUrls }) => peerUrls.includes(url));
    const name = colonAddress(peer);
    // Looks first in each attempt, because etcd may have added the member without an answer.
    await this.#persist(signal, `${name} to be announced`, async () => {
      if ((await own()) === undefined) await this.#etcd.addLearner(url);
    });
    const known = await this.#etcd.members();
    const initialCluster = known
      .flatMap((member) =>
        member.peerUrls.map((at) => `${at === url ? memberName(peer) : member.name}=${at}`),
      )
      .join(',');
    await this.#group.channel.ask(channelOf(peer), 'join', { initialCluster }, startMs);
    await this.#persist(signal, `${name} to catch up`, async () => {
      const member = await own();
      if (member === undefined) throw new KlusterError('peer_refused', `${name} was removed meanwhile`);
      if (member.isLearner) await this.#etcd.promote(member.id);
      await this.members();
    });
  }

  /** Removes a manager, even if it has never started or does not answer, unless the majority needs it. */
  async remove(peer: ManagerPeer, signal: AbortSignal): Promise<void> {
    const url = peerUrl(peer.hostaddr, peer.consensusPort);
    await this.#persist(signal, `${colonAddress(peer)} to be removed`, async () => {
      const all = await this.#etcd.members();
      const member = all.find(({ peerUrls }) => peerUrls.includes(url));
      if (member === undefined) return;
      if (!member.isLearner) await this.#requireMajority(all.filter((other) => other !== member));
      signal.throwIfAborted();
      await this.#etcd.removeMember(member.id);
    });
    // A manager that does not answer is informed when it comes back.
    await this.#group.channel.ask(channelOf(peer), 'leave', {}, startMs).catch(() => undefined);
    // If the removed member was the leader of etcd, the election may take longer than one request.
    await this.#persist(signal, 'the other managers to elect a leader of etcd', async () => {
      await this.members();
    });
  }

  /** Whether each voting member could lead now. */
  async readiness(): Promise<ReadonlyMap<GroupMember, boolean>> {
    const members = (await this.members()).filter(({ isLearner }) => !isLearner);
    const ready = await Promise.all(members.map((member) => this.isReady(member)));
    return new Map(members.map((member, index) => [member, ready[index] === true]));
  }

  /**
   * Moves etcd's own leader to another machine. Then the loss of this machine costs less time, because the
   * managers need not wait for a new leader of etcd before they elect their own.
   */
  async moveEtcdAway(): Promise<void> {
    if (!(await this.#etcd.leadsEtcd())) return;
    const { self } = this.#group;
    for (const [member, isReady] of await this.readiness()) {
      if (!isReady || sameAddress(member, self)) continue;
      await this.#etcd.moveEtcdLeader(member.id);
      return;
    }
  }

  /** etcd runs without its own check. @throws KlusterError managers_unavailable */
  async #requireMajority(staying: readonly EtcdMemberView[]): Promise<void> {
    // A voter counts even if it has failed before it could publish its name.
    const voters = staying.filter(({ isLearner }) => !isLearner);
    const answers = await Promise.all(startedMembers(voters).map((member) => this.isReady(member)));
    const ready = answers.filter(Boolean).length;
    if (ready > voters.length / 2) return;
    const count = `${String(ready)} of ${String(voters.length)}`;
    throw new KlusterError(
      'managers_unavailable',
      `without it ${count} managers would answer, which is no majority`,
    );
  }

  async #persist(signal: AbortSignal, goal: string, change: () => Promise<void>): Promise<void> {
    await until(signal, changeMs, goal, async () => {
      try {
        await change();
        return true;
      } catch (error) {
        const mayPass =
          error instanceof EtcdRefusal ||
          (error instanceof KlusterError && error.kind === 'managers_unavailable');
        if (!mayPass) throw error;
        return errorText(error);
      }
    });
  }
}
