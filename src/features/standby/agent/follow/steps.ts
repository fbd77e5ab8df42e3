import { isUndone } from '../../../../base/core/binary-log/savepoints.ts';
import { Compile } from 'typebox/compile';
import Value from 'typebox/value';
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { serverTroubles } from '../../../../base/engines/faults.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Backlog, Taken } from '../../core/follow/backlog.ts';
import type { Clocks } from '../../core/follow/clocks.ts';
import { decidedIn, isEmpty, nextStep, type Cut } from '../../core/follow/cut.ts';
import type { Item, Spooled } from '../../core/follow/items.ts';
import { readLoggedDefinition } from '../../core/follow/logged-definition.ts';
import type { Round } from '../../core/follow/round.ts';
import { MetadataTransaction } from '../../core/metadata-log.ts';
import type { FollowedDefinitions } from '../../engines/mysql/definitions/followed-definitions.ts';
import { onEach, type ShardChange, type StandbyCommit } from '../../engines/mysql/follow/standby-commit.ts';
import type { SharedState } from '../../engines/mysql/position.ts';
import { frameKinds, SpoolDamaged } from './frames.ts';
import type { Log, Logs, ShardLog } from './logs.ts';

export type Definitions = Pick<FollowedDefinitions, 'apply' | 'announce' | 'awaitReaders' | 'lastToken'>;

export interface StepTools {
  readonly logs: Logs;
  readonly clocks: Clocks;
  readonly commit: StandbyCommit;
  readonly definitions: Definitions;
  readonly metadata: SqlSession;
  readonly signal: AbortSignal;
  readonly patienceMs: () => number;
  /** Whether the primary cluster has deleted this shard, and its log has not arrived up to this time. */
  readonly lacks: (source: number, time: number) => boolean;
}

/** A shard has refused a change. If it does so again and again, only a new copy helps. */
export class Misfit extends Error {
  override readonly name = 'Misfit';
  readonly source: number;

  constructor(source: number, cause: unknown) {
    super(`a change does not fit the standby: ${errorText(cause)}`, { cause });
    this.source = source;
  }
}

/** In ms. An idle cluster's position in the metadata log is stored this often, because old logs are deleted. */
const storeMs = 60_000;
const transactionForm = Compile(MetadataTransaction);

/** The metadata transactions among these items. */
export async function* metadataOf(
  { spool }: Log,
  items: readonly Spooled[],
): AsyncGenerator<MetadataTransaction> {
  for (const item of items) {
    if (item.kind !== 'metadata') continue;
    for await (const { content } of spool.data(item)) {
      const transaction: unknown = JSON.parse(content.toString());
      if (!transactionForm.Check(transaction))
        throw new SpoolDamaged('the spool has metadata of an unknown form');
      yield transaction;
    }
  }
}

/** Applies rounds, step by step. After an error it is of no use any more, because its backlogs are ahead of the shards. */
export class Steps {
  readonly #tools: StepTools;
  readonly #defined = new WeakSet<Item>();
  #state: SharedState;
  #stored: SharedState;
  #storedAt = performance.now();
  #transactions = 0;

  constructor(tools: StepTools, state: SharedState) {
    this.#tools = tools;
    this.#state = state;
    this.#stored = state;
  }

  /** What is applied. */
  get state(): SharedState {
    return this.#state;
  }

  get transactions(): number {
    return this.#transactions;
  }

  /** @throws Misfit */
  async apply({ cut, until }: Round): Promise<void> {
    const goal = new Map(cut);
    if (isEmpty(goal)) await this.#commit(goal, until);
    while (!isEmpty(goal)) {
      const step = nextStep(goal, (item) => this.#defined.has(item));
      if ('defines' in step) await this.#define(step.defines);
      else {
        for (const [log, count] of step.cut) goal.set(log, (goal.get(log) ?? 0) - count);
        const later = [...goal].map(([log, left]) =>
          left === 0 ? undefined : log.items[step.cut.get(log) ?? 0],
        );
        await this.#commit(step.cut, Math.min(until, ...later.map((item) => (item?.at ?? Infinity) - 1)));
      }
    }
    for (const { spool, backlog } of this.#tools.logs.all) await spool.trim(backlog.firstSegment);
  }

  #awaitReaders(): Promise<void> {
    const { definitions, metadata, logs, signal, patienceMs } = this.#tools;
    return definitions.awaitReaders({
      metadata,
      signal,
      shards: (work) => onEach(logs.shards, ({ shard }) => work(shard.session)),
      get patienceMs() {
        return patienceMs();
      },
    });
  }

  async #define(backlog: Backlog): Promise<void> {
    const log = this.#tools.logs.shards.find((one) => one.backlog === backlog);
    const [item] = backlog.items;
    if (log === undefined || item?.kind !== 'transaction') throw new RangeError('no statement comes next');
    await this.#awaitReaders();
    for await (const { content } of log.spool.data(item)) {
      const original = `${item.source}:${String(item.number)}`;
      await fitting(log, log.shard.define(readLoggedDefinition(content), original));
      break;
    }
    this.#defined.add(item);
  }

  async #commit(cut: Cut, time: number): Promise<void> {
    const { logs, commit, definitions, clocks } = this.#tools;
    const decided = decidedIn(cut);
    const take = ({ backlog }: Log): Taken => backlog.take(cut.get(backlog) ?? 0, decided);
    const { items } = take(logs.metadata);
    const shared = this.#stateAfter(items, time);
    const hasMetadata = items.some(({ kind }) => kind === 'metadata');
    // Any shard may be copied again, so all must know what the metadata have.
    const isForAll = hasMetadata || !Value.Equal(shared.broken, this.#state.broken);
    const isDue =
      performance.now() - this.#storedAt > storeMs && !Value.Equal(shared.metadata, this.#stored.metadata);
    const parts = logs.shards
      .map((log) => ({ log, taken: take(log) }))
      .filter(({ taken }, index) => isForAll || !taken.gtids.isEmpty || (isDue && index === 0));
    if (parts.length > 0) {
      await this.#awaitReaders();
      for (const { log, taken } of parts)
        if (taken.committed.length > 0) await log.shard.describeRows(log.spool.last?.format ?? '');
      const inMetadata = async (session: SqlSession): Promise<void> => {
        const transactions: MetadataTransaction[] = [];
        for await (const transaction of metadataOf(logs.metadata, items)) transactions.push(transaction);
        await definitions.apply(session, transactions);
      };
      const changes = parts.map(({ log, taken }) => changeOf(log, taken, shared));
      await commit.commit(changes, Math.floor(clocks.now() / 1e6), hasMetadata ? inMetadata : null);
      [this.#stored, this.#storedAt] = [shared, performance.now()];
      this.#transactions += parts.reduce((sum, { taken }) => sum + taken.committed.length, 0);
    }
    this.#state = shared;
    await definitions.announce(this.#tools.metadata);
  }

  #stateAfter(items: readonly Spooled[], time: number): SharedState {
    const { clocks, lacks } = this.#tools;
    const before = this.#state;
    const last = items.at(-1);
    const position = last?.kind === 'transaction' ? undefined : last?.position;
    const [metadata, through] =
      last !== undefined && position !== undefined && last.knownAt > before.through
        ? [position, last.knownAt]
        : [before.metadata, before.through];
    return {
      ...before,
      serial: this.#stored.serial + 1,
      appliedUntil: Math.max(before.appliedUntil, time > 0 ? Math.floor(time + clocks.offset) : 0),
      metadata,
      through,
      broken: metadata.inUse.filter((source) => before.broken.includes(source) || lacks(source, time)),
    };
  }
}

function changeOf(log: ShardLog, { committed, gtids }: Taken, shared: SharedState): ShardChange {
  const { shard, spool, followed } = log;
  const applyRows = async (): Promise<void> => {
    for (const item of committed) {
      let piece = -1;
      for await (const { kind, content } of spool.data(item)) {
        if (kind !== frameKinds.rows) continue;
        piece += 1;
        if (!isUndone(item.undone, piece)) await shard.change(content);
      }
    }
    await shard.send();
  };
  return {
    shard,
    id: followed.target,
    position: { ...shard.position, gtids: shard.position.gtids.union(gtids), shared },
    apply: () => fitting(log, applyRows()),
  };
}

const fitting = ({ followed }: ShardLog, work: Promise<void>): Promise<void> =>
  work.catch((error: unknown) => {
    throw error instanceof EngineSqlError && !error.connectionLost && !serverTroubles.has(error.errno)
      ? new Misfit(followed.source, error)
      : error;
  });
