import { LeaderLock } from '../catalog/database/leader-lock.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { pause, whenAborted } from '../../base/core/timing.ts';
import type { Group } from '../leadership/group.ts';
import type { LeaderLease } from '../leadership/leader-lease.ts';
import type { OpenedMetadata } from './metadata/metadata-access.ts';
import { Term, type TermOptions } from './term.ts';
import { anyAborted } from '../../base/core/abort.ts';

/** In ms; lets the manager that was named as the next leader stand for election first. */
const courtesyMs = 3000;
/**
 * In ms; another manager may lead before all steps of a job have stopped here, but then no change of them is
 * accepted.
 */
const endingMs = 1000;
/** In ms; after this time another manager may lead, because it may reach the metadata server. */
const beginningMs = 60_000;
/** In ms; an election and the begin of a term take about two seconds. */
const sharingMs = 10_000;
const lookMs = 50;

export interface LeaderElectorOptions extends Omit<TermOptions, 'leaderLease' | keyof OpenedMetadata> {
  /** Opens the metadata for a new term. */
  readonly openMetadata: () => Promise<OpenedMetadata>;
}

/**
 * Makes this manager the leader whenever there is no other one. The only manager of an installation takes
 * over at its start. If it loses the lead, it waits until the other process has ended. Among several
 * managers, the one that holds the lease leads.
 */
export class LeaderElector {
  readonly #options: LeaderElectorOptions;
  readonly #closing = new AbortController();
  /** Aborted when other managers may join: from then on a lease decides who leads. */
  readonly #shared = new AbortController();
  #lock: LeaderLock | undefined;
  #term: Term | undefined;
  #leaderLease: LeaderLease | undefined;
  #isAnnounced = false;
  #leading: Promise<void> = Promise.resolve();

  private constructor(options: LeaderElectorOptions) {
    this.#options = options;
    if (options.peers.exist) this.#shared.abort();
  }

  /**
   * The only manager begins its term at once. With several managers, a term begins when this one is elected.
   */
  static async take(options: LeaderElectorOptions): Promise<LeaderElector> {
    const elector = new LeaderElector(options);
    if (!options.peers.exist) {
      const opened = await options.openMetadata();
      elector.#lock = new LeaderLock(opened.database);
      try {
        elector.#term = await Term.begin({ ...options, ...opened });
      } catch (error) {
        await elector.#lock.leave();
        throw error;
      }
    }
    elector.#leading = elector.#lead();
    return elector;
  }

  /**
   * The newest term.
   * @throws KlusterError not_leader before the first term
   */
  get term(): Term {
    if (this.#term !== undefined) return this.#term;
    throw new KlusterError('not_leader', 'this manager has not led yet');
  }

  isLeader(): boolean {
    const isCurrent = this.#term !== undefined && !this.#term.lost.aborted;
    return isCurrent && (!this.#shared.signal.aborted || this.#leaderLease?.isValid() === true);
  }

  /** Call it when the API accepts connections: clients then find this manager whenever it leads. */
  async announce(): Promise<void> {
    this.#isAnnounced = true;
    if (this.isLeader()) await this.term.announce();
  }

  /**
   * From now on the lease decides who leads: ends the current term and takes part in the next election.
   * Resolves when this manager leads again, or after some seconds.
   */
  async share(): Promise<void> {
    this.#shared.abort();
    const { signal } = this.#closing;
    const deadline = performance.now() + sharingMs;
    while (!this.isLeader() && !signal.aborted && performance.now() < deadline) await pause(lookMs, signal);
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('the manager ends'));
    await this.#leading;
    await this.#term?.end();
    await this.#lock?.leave();
  }

  async #lead(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      const { group } = this.#options.peers;
      if (group !== undefined && this.#shared.signal.aborted) await this.#leadAmongOthers(group, signal);
      else if (this.#term !== undefined && !this.#term.lost.aborted)
        await anyAborted(this.#term.lost, signal, this.#shared.signal);
      else await this.#stand(signal);
    }
  }

  /** One term, from the election to its end. */
  async #leadAmongOthers(group: Group, signal: AbortSignal): Promise<void> {
    if (this.#lock !== undefined) {
      await this.#lock.leave();
      this.#lock = undefined;
      await this.#attempt('the end of the term', () => this.term.end());
    }
    const { peers, logger, openMetadata } = this.#options;
    const leaderLease = await group.win(signal);
    if (leaderLease === undefined) return;
    peers.setLease(leaderLease);
    const tooLate = setTimeout(() => leaderLease.giveUp('it could not start its term in time'), beginningMs);
    const stopListening = whenAborted(signal, () => leaderLease.giveUp('it ends'));
    let hasBegun = false;
    /** The API answers from now on, because its clients wait. */
    const onLeading = (term: Term): void => {
      this.#leaderLease = leaderLease;
      this.#term = term;
    };
    try {
      await this.#attempt('the start of the term', async () => {
        await peers.shareRecords(leaderLease.lost);
        const options = { ...this.#options, ...(await openMetadata()), leaderLease };
        const term = await Term.begin(options, onLeading);
        hasBegun = true;
        logger.info({ epoch: leaderLease.epoch, start: term.startText }, 'this manager leads');
      });
      clearTimeout(tooLate);
      if (this.isLeader()) {
        if (this.#isAnnounced) await this.#attempt('announcing the leader', () => this.term.announce());
        await this.#attempt('moving the leader of etcd', () => peers.moveEtcdAway());
        await anyAborted(this.term.lost);
      }
    } finally {
      clearTimeout(tooLate);
      stopListening();
      peers.setLease(undefined);
      await this.#giveBack(leaderLease);
    }
    // Another manager may succeed where this one failed, so it may be elected first.
    if (!hasBegun) await pause(courtesyMs, signal);
  }

  async #giveBack(leaderLease: LeaderLease): Promise<void> {
    leaderLease.giveUp('the term has ended');
    const ending = this.#attempt('the end of the term', async () => this.#term?.end());
    await Promise.race([ending, pause(endingMs, new AbortController().signal)]);
    await leaderLease.resign();
    await ending;
  }

  /**
   * One attempt. After any failure, for example because another manager took over, the caller starts again.
   */
  async #stand(signal: AbortSignal): Promise<void> {
    await this.#lock?.leave();
    await this.#attempt('the end of the term', async () => this.#term?.end());
    await pause(courtesyMs, signal);
    const opened = await this.#options.openMetadata();
    this.#lock = new LeaderLock(opened.database);
    await Promise.race([this.#lock.taken, anyAborted(signal, this.#shared.signal)]);
    if (signal.aborted || this.#shared.signal.aborted) return;
    await this.#attempt('the start of the term', async () => {
      this.#term = await Term.begin({ ...this.#options, ...opened });
      this.#options.logger.info('this manager leads again');
      if (this.#isAnnounced) await this.#term.announce();
    });
  }

  async #attempt(what: string, work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => {
      this.#options.logger.warn({ reason: errorText(error) }, `${what} failed`);
    });
  }
}
