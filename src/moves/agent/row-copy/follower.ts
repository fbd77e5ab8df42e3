import { keyText, type ChangedKeys, type RowKey } from '../../core/changed-keys.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { GtidSet } from '../../../core/gtid-set.ts';
import { sleep } from '../../../core/timing.ts';
import { EngineSqlError } from '../../../engines/sql-error.ts';
import { chunks, type WorkerPool } from '../../../core/worker-pool.ts';
import { smallPieces } from './batch-size.ts';
import { readSourceLog, type LogReading } from './source-log.ts';
import type { SourcePart } from './source-part.ts';
import type { SourceShards } from './source-shards.ts';
import type { TargetTable } from './target-table.ts';

export type Targets = ReadonlyMap<SourcePart['table'], TargetTable>;

export interface FollowerOptions {
  readonly shards: SourceShards;
  readonly parts: readonly SourcePart[];
  readonly workers: WorkerPool<Targets>;
  readonly log: LogReading;
  /** GTID sets by shard. */
  readonly begun: ReadonlyMap<number, GtidSet>;
  readonly applied: ReadonlyMap<number, GtidSet>;
}

export interface Followed {
  /** Keys of changed rows, as in the source. */
  readonly keys: ReadonlyMap<SourcePart, ReadonlySet<string>>;
  readonly rows: number;
  readonly milliseconds: number;
  readonly hasDefinitions: boolean;
}

const rowsAtOnce = 200;
/** In a row; after this number, the conflict is not caused by the order of changes. */
const mostRefusals = 10;
const refusalMs = 300;

interface Change {
  readonly part: SourcePart;
  readonly keys: readonly RowKey[];
}

/**
 * Applies the changes of the source to the target. The binary logs only show which rows have changed. The
 * current rows are read from the source like all others and replace the rows of the target. So all data types
 * are copied correctly, the order of changes does not matter, and everything can be repeated.
 *
 * Nothing is lost: a row is read after the transaction that changed it is visible. If it changes again
 * meanwhile, the log shows this in the next round.
 */
export class Follower {
  readonly #options: FollowerOptions;
  readonly #applied: Map<number, GtidSet>;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#applied = new Map(options.applied);
  }

  get applied(): ReadonlyMap<number, GtidSet> {
    return this.#applied;
  }

  /** One round: applies everything that is in the logs at its start. */
  async follow(signal: AbortSignal): Promise<Followed> {
    const start = performance.now();
    for (let refusals = 0; ;) {
      const found = await this.#read(signal);
      const changes = found.flatMap(({ shard, log }) => this.#changesOf(shard, log));
      const refusal = await this.#replace(changes);
      if (refusal === null) {
        for (const { shard, log } of found) this.#applied.set(shard, this.#appliedOf(shard).union(log.done));
        return {
          keys: new Map(changes.map(({ part, keys }) => [part, new Set(keys.map(keyText))])),
          rows: changes.reduce((sum, { keys }) => sum + keys.length, 0),
          milliseconds: performance.now() - start,
          hasDefinitions: found.some(({ log }) => log.hasDefinitions),
        };
      }
      refusals += 1;
      if (refusals === mostRefusals)
        throw new KlusterError('copied_rows_refused', refusal.message, { cause: refusal });
      // The conflicting row has changed too, but its change comes later in the log.
      await sleep(refusalMs, signal);
    }
  }

  #appliedOf(shard: number): GtidSet {
    return this.#applied.get(shard) ?? GtidSet.empty;
  }

  async #read(signal: AbortSignal): Promise<readonly { shard: number; log: ChangedKeys }[]> {
    const { shards, parts, log: reading, begun } = this.#options;
    const found: { shard: number; log: ChangedKeys }[] = [];
    for (const shard of this.#applied.keys()) {
      const known = this.#appliedOf(shard);
      if (known.contains(await shards.executed(shard))) continue;
      const tables = parts.filter((part) => part.shard === shard).map(({ followed }) => followed);
      const at = await shards.primary(shard);
      const log = await readSourceLog(reading, { at, known, tables }, signal);
      if (!(begun.get(shard) ?? GtidSet.empty).contains(log.strangers))
        throw new KlusterError(
          'binary_log_unreadable',
          `the binary logs of shard ${String(shard)} no longer contain the changes of a transaction`,
        );
      await shards.untilVisible(shard, log.done);
      found.push({ shard, log });
    }
    return found;
  }

  #changesOf(shard: number, log: ChangedKeys): readonly Change[] {
    const parts = this.#options.parts.filter((part) => part.shard === shard);
    return parts.map((part) => ({ part, keys: [...log.keysOf(part.followed).values()] }));
  }

  /**
   * Deletes all changed rows before it inserts the new ones, because a unique value may have moved from one
   * row to another.
   * @returns the error of a row that conflicts with another one; null if all were inserted
   */
  async #replace(changes: readonly Change[]): Promise<EngineSqlError | null> {
    const pieces = changes.flatMap(({ part, keys }) =>
      [...chunks(keys, rowsAtOnce)].map((some) => ({ part, keys: some })),
    );
    const { workers } = this.#options;
    await workers.each(pieces, async (targets, { part, keys }) => {
      await targets.get(part.table)?.remove(keys.map((key) => part.targetKeyOf(key)));
    });
    try {
      await workers.each(pieces, async (targets, { part, keys }) => {
        for (const rows of smallPieces(await part.rows(keys))) await targets.get(part.table)?.insert(rows);
      });
      return null;
    } catch (error) {
      if (isUniqueViolation(error)) return error;
      throw error;
    }
  }
}

export const isUniqueViolation = (error: unknown): error is EngineSqlError =>
  error instanceof EngineSqlError && error.sqlState === '23505';
