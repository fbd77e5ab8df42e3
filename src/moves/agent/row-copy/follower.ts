import { changedKeys, keyText, type RowKey } from '../../core/binary-log/changed-keys.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { GtidSet } from '../../../core/gtid-set.ts';
import { sleep } from '../../../core/timing.ts';
import { ShardChanges } from '../../engines/mysql/shard-changes.ts';
import { EngineSqlError } from '../../../engines/sql-error.ts';
import type { SqlAddress } from '../../../engines/sql.ts';
import { chunks, type WorkerPool } from '../../../core/worker-pool.ts';
import { smallPieces } from './batch-size.ts';
import type { SourcePart } from './source-part.ts';
import type { SourceShards } from './source-shards.ts';
import type { TargetTable } from './target-table.ts';

export type Targets = ReadonlyMap<SourcePart['table'], TargetTable>;

export interface FollowerOptions {
  readonly shards: SourceShards;
  readonly parts: readonly SourcePart[];
  readonly workers: WorkerPool<Targets>;
  /** Reads the binary logs of the source. */
  readonly logAccount: Pick<SqlAddress, 'user' | 'password'>;
  /** GTID sets by shard. */
  readonly begun: ReadonlyMap<number, GtidSet>;
  readonly applied: ReadonlyMap<number, GtidSet>;
}

/** By their text. */
type ChangedKeys = ReadonlyMap<SourcePart, Map<string, RowKey>>;

export interface Followed {
  /** Keys of changed rows, as in the source. */
  readonly keys: ChangedKeys;
  readonly milliseconds: number;
  readonly hasDefinitions: boolean;
}

const rowsAtOnce = 200;
/** In a row; after this number, the conflict is not caused by the order of changes. */
const mostRefusals = 10;
const refusalMs = 300;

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
  #applied: ReadonlyMap<number, GtidSet>;

  constructor(options: FollowerOptions) {
    this.#options = options;
    this.#applied = options.applied;
  }

  get applied(): ReadonlyMap<number, GtidSet> {
    return this.#applied;
  }

  /** One round: applies everything that is in the logs at its start. */
  async follow(signal: AbortSignal): Promise<Followed> {
    const start = performance.now();
    const keys: ChangedKeys = new Map(this.#options.parts.map((part) => [part, new Map<string, RowKey>()]));
    const read = new Map(this.#applied);
    let hasDefinitions = false;
    for (let refusals = 1; ; refusals += 1) {
      for (const [shard, known] of read) {
        const found = await this.#read({ shard, known }, keys, signal);
        read.set(shard, found.position);
        hasDefinitions ||= found.hasDefinitions;
      }
      const refusal = await this.#replace(keys);
      if (refusal === null) break;
      if (refusals === mostRefusals)
        throw new KlusterError('copied_rows_refused', refusal.message, { cause: refusal });
      // The conflicting row has changed too, but its change comes later in the log.
      await sleep(refusalMs, signal);
    }
    this.#applied = read;
    return { keys, milliseconds: performance.now() - start, hasDefinitions };
  }

  /** Adds the keys of the rows that were changed on a shard by other transactions than `known`. */
  async #read(
    { shard, known }: { readonly shard: number; readonly known: GtidSet },
    keys: ChangedKeys,
    signal: AbortSignal,
  ): Promise<{ readonly position: GtidSet; readonly hasDefinitions: boolean }> {
    const { shards, parts, logAccount, begun } = this.#options;
    let hasDefinitions = false;
    if (known.contains(await shards.executed(shard))) return { position: known, hasDefinitions };
    const tables = parts.filter((part) => part.shard === shard).map((part) => ({ ...part.followed, part }));
    const wanted = { position: known, tables, begun: begun.get(shard) ?? GtidSet.empty };
    const address = { ...(await shards.primary(shard)), ...logAccount };
    return ShardChanges.with(address, wanted, signal, async (changes) => {
      await changes.readUpTo(await changes.executed(), {
        begin(_transaction, statements) {
          hasDefinitions ||= statements.length > 0;
        },
        change(all) {
          for (const rows of all)
            for (const key of changedKeys(rows)) keys.get(rows.table.part)?.set(keyText(key), key);
        },
      });
      changes.remember();
      return { position: changes.position, hasDefinitions };
    });
  }

  /**
   * Deletes all changed rows before it inserts the new ones, because a unique value may have moved from one
   * row to another.
   * @returns the error of a row that conflicts with another one; null if all were inserted
   */
  async #replace(changes: ChangedKeys): Promise<EngineSqlError | null> {
    const pieces = [...changes].flatMap(([part, keys]) =>
      [...chunks([...keys.values()], rowsAtOnce)].map((some) => ({ part, keys: some })),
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
