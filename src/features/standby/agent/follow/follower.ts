import { rm } from 'node:fs/promises';
import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { linkedSignal } from '../../../../base/core/abort.ts';
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { SerialQueue } from '../../../../base/core/serial-queue.ts';
import { doubledDelayMs } from '../../../../base/core/timing.ts';
import { withMysql } from '../../../../base/engines/mysql/session/connection.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { Bell } from '../../../../base/system/bell.ts';
import {
  FollowerFacts,
  Orders,
  type FollowerMessage,
  type FollowerSecrets,
  type FollowRequest,
} from '../../core/follow/protocol.ts';
import { onEach, StandbyCommit } from '../../engines/mysql/follow/standby-commit.ts';
import { StandbyShard } from '../../engines/mysql/follow/standby-shard.ts';
import { Following } from './following.ts';
import { SpoolDamaged } from './frames.ts';
import { openLogs, type ShardLog } from './logs.ts';
import type { SiteAccess } from './primary-site.ts';
import { Misfit, type Definitions } from './steps.ts';

/** What a follower keeps through restarts of its agent. */
export const FollowerNotes = Type.Object({
  orders: Orders,
  reached: Type.Union([FollowerFacts, Type.Null()]),
});
export type FollowerNotes = Static<typeof FollowerNotes>;

export interface FollowerSetting {
  readonly request: Omit<FollowRequest, 'name' | 'sealedSecrets' | 'orders' | 'cluster'>;
  readonly accounts: Pick<FollowerSecrets, 'shards' | 'metadata'>;
  /** Of the spools. */
  readonly directory: string;
  readonly site: SiteAccess;
  readonly definitions: () => Definitions;
  readonly keep: (notes: FollowerNotes) => Promise<void>;
}

const again = { firstDelayMs: 100, maximumDelayMs: 3000 };
/** In ms. After so much work without an error, the last one is forgotten. */
const recoveredMs = 3000;
/** In ms; how long readers of the standby may hold up a change. */
const patienceMs = 10_000;
/** In ms. A standby that is later waits only briefly, or frequent DDL and long queries would let its lag grow without end. */
const mostLateMs = 30_000;
const shortPatienceMs = 200;
const mostRefusals = 3;
const keepAliveMs = 5000;
const idleMs = 3_600_000;

/** Makes a standby follow its primary cluster, as its orders say. After each error it begins again from what the shards have. */
export class Follower {
  readonly #setting: FollowerSetting;
  readonly #bell = new Bell();
  /** Rings when the notes have changed. */
  readonly #noted = new Bell();
  readonly #noting = new SerialQueue();
  #notes: FollowerNotes;
  #following: Following | null = null;
  #earlierTransactions = 0;
  #failure: { readonly text: string; readonly until: number } | null = null;
  #refusals = { text: '', count: 0 };
  #misfit: Misfit | null = null;

  constructor(setting: FollowerSetting, notes: FollowerNotes) {
    this.#setting = setting;
    this.#notes = notes;
  }

  facts(): FollowerFacts {
    if (this.#notes.reached !== null) return this.#notes.reached;
    const facts = this.#following?.facts() ?? this.#firstFacts();
    const misfit = this.#misfit;
    const failure =
      this.#failure !== null && performance.now() < this.#failure.until ? this.#failure.text : null;
    return {
      ...facts,
      transactions: this.#earlierTransactions + facts.transactions,
      problem: misfit?.message ?? failure ?? facts.problem,
      shards: facts.shards.map((shard) =>
        shard.source === misfit?.source ? { ...shard, lost: misfit.message } : shard,
      ),
    };
  }

  async hear({ orders, waitMs }: FollowerMessage, signal: AbortSignal): Promise<FollowerFacts> {
    const until = performance.now() + waitMs;
    await this.#note((notes) => (Value.Equal(notes.orders, orders) ? notes : { orders, reached: null }));
    while (this.#notes.reached === null && performance.now() < until)
      await this.#noted.after(this.#noted.rings, until - performance.now(), signal);
    // Other orders may have come meanwhile.
    return {
      ...this.facts(),
      hasReached: this.#notes.reached !== null && Value.Equal(this.#notes.orders, orders),
    };
  }

  async run(signal: AbortSignal): Promise<never> {
    for (let failures = 0; ;) {
      while (this.#notes.reached !== null) await this.#noted.after(this.#noted.rings, idleMs, signal);
      const [begun, { rings }] = [performance.now(), this.#noted];
      try {
        const reached = await this.#attempt(signal);
        const facts = { ...this.facts(), hasReached: true };
        await this.#note((notes) => (notes.orders === reached ? { ...notes, reached: facts } : notes));
      } catch (error) {
        signal.throwIfAborted();
        failures = performance.now() - begun > recoveredMs ? 1 : failures + 1;
        this.#failure = { text: errorText(error), until: Infinity };
        if (error instanceof Misfit) this.#noteRefusal(error);
        if (error instanceof SpoolDamaged)
          await rm(this.#setting.directory, { recursive: true, force: true });
        await this.#noted.after(rings, doubledDelayMs(again, failures), signal);
      }
    }
  }

  #noteRefusal(refusal: Misfit): void {
    const count = refusal.message === this.#refusals.text ? this.#refusals.count + 1 : 1;
    this.#refusals = { text: refusal.message, count };
    if (count >= mostRefusals) this.#misfit = refusal;
  }

  /** They are on disk before anything is done about them. */
  #note(change: (notes: FollowerNotes) => FollowerNotes): Promise<void> {
    return this.#noting.take(async () => {
      const notes = change(this.#notes);
      if (notes === this.#notes) return;
      await this.#setting.keep(notes);
      this.#notes = notes;
      this.#noted.ring();
      this.#bell.ring();
    });
  }

  async #attempt(parent: AbortSignal): Promise<Orders | null> {
    const { request, accounts } = this.#setting;
    const linked = linkedSignal(parent);
    const { signal } = linked;
    const shards: Pick<ShardLog, 'followed' | 'shard'>[] = [];
    try {
      await onEach(request.shards, async (followed) => {
        const { hostaddr, port, start } = followed;
        const address = { hostaddr, port, ...accounts.shards, keepAliveMs };
        const shard = await StandbyShard.open({
          address,
          start,
          turn: request.turn,
          signal,
          patienceMs: this.#patienceMs,
        });
        shards.push({ followed, shard });
      });
      shards.sort((one, other) => one.followed.source - other.followed.source);
      const { hostaddr, port, database } = request.metadata;
      const address = { hostaddr, port, database, ...accounts.metadata };
      return await withMysql(address, signal, (metadata) => this.#follow(shards, metadata, signal));
    } finally {
      linked.abort(new Error('the follower begins again'));
      linked.release();
      for (const { shard } of shards) shard.close();
    }
  }

  async #follow(
    shards: readonly Pick<ShardLog, 'followed' | 'shard'>[],
    metadata: SqlSession,
    signal: AbortSignal,
  ): Promise<Orders | null> {
    const { request, directory, site } = this.#setting;
    const definitions = this.#setting.definitions();
    const commit = await StandbyCommit.open(metadata, request.metadata.commitLog);
    for (const { shard } of shards) await commit.recover(shard);
    await onEach(shards, ({ shard }) => shard.claim());
    const { logs, state } = await openLogs(directory, shards, {
      start: request.metadataStart,
      lastToken: await definitions.lastToken(metadata),
    });
    this.#earlierTransactions += this.#following?.facts().transactions ?? 0;
    this.#failure &&= { ...this.#failure, until: performance.now() + recoveredMs };
    this.#following = new Following(
      {
        directory,
        logs,
        site,
        commit,
        definitions,
        metadata,
        signal,
        orders: () => this.#notes.orders,
        patienceMs: this.#patienceMs,
        bell: this.#bell,
        isStuck: this.#misfit !== null,
      },
      state,
    );
    return this.#following.run();
  }

  readonly #patienceMs = (): number => {
    const { orders } = this.#notes;
    if (orders.goal === 'all' || orders.goal === 'arrived') return 0;
    const lateMs = (this.#following?.facts().lagMs ?? 0) - (orders.goal === 'follow' ? orders.delayMs : 0);
    return lateMs > mostLateMs ? shortPatienceMs : patienceMs;
  };

  #firstFacts(): FollowerFacts {
    return {
      receivedUntil: null,
      appliedUntil: null,
      lagMs: null,
      isConsistent: null,
      hasReached: false,
      problem: null,
      spoolBytes: 0,
      transactions: 0,
      shards: this.#setting.request.shards.map(({ source }) => ({
        source,
        gtids: null,
        lost: null,
        isGone: false,
      })),
      metadata: null,
      spans: [],
    };
  }
}
