import { randomInt } from 'node:crypto';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import {
  branchName,
  followerCompId,
  parseBranchName,
  type GlobalTransaction,
} from '../../../../../base/core/global-transaction.ts';
import { quoteIdentifier } from '../../../../../base/engines/mysql/session/quote.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { decisionLock, takeOverLock } from '../../../../../base/engines/mysql/replication/follower-locks.ts';
import type { Position } from '../position.ts';
import type { StandbyShard } from './standby-shard.ts';

/** What a transaction does on one shard. */
export interface ShardChange {
  readonly shard: StandbyShard;
  /** Its id in the standby. */
  readonly id: number;
  readonly position: Position;
  /** Changes the rows. */
  readonly apply: () => Promise<void>;
}

/** In ms; the decision waits for readers that take their snapshots, and for the replicas of the metadata. */
const timeoutMs = 60_000;

/** Like `Promise.all`, but no work goes on behind an error. */
export async function onEach<T>(all: readonly T[], work: (one: T) => Promise<unknown>): Promise<void> {
  const failed = (await Promise.allSettled(all.map(work))).find((result) => result.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}

/**
 * Commits the follower's transactions as a compute node commits its own. So readers, failovers, backups and the manager's check of
 * prepared branches need to know nothing of standbys. After an error the sessions must be closed.
 */
export class StandbyCommit {
  readonly #metadata: SqlSession;
  readonly #log: string;
  #local = randomInt(2 ** 31);

  private constructor(metadata: SqlSession, commitLog: string) {
    this.#metadata = metadata;
    this.#log = quoteIdentifier(commitLog);
  }

  /**
   * Ends the session of an earlier follower, whose open decision would block all others.
   * @param metadata with the account of the standby's compute nodes
   */
  static async open(metadata: SqlSession, commitLog: string): Promise<StandbyCommit> {
    await takeOverLock(metadata, decisionLock(commitLog));
    return new StandbyCommit(metadata, commitLog);
  }

  /** Ends the branches that earlier followers have left. A transaction without a decision is aborted. */
  async recover(shard: StandbyShard): Promise<void> {
    for (const name of await shard.leftBranches()) {
      const transaction = parseBranchName(name);
      if (transaction !== undefined)
        await shard.endBranch(name, await this.#decide(transaction, 'abort', null));
    }
  }

  /**
   * @param seconds since 1970, for the name of the transaction
   * @param inMetadata changes that are committed together with the decision
   */
  async commit(
    changes: readonly ShardChange[],
    seconds: number,
    inMetadata: ((session: SqlSession) => Promise<void>) | null,
  ): Promise<void> {
    this.#local = (this.#local + 1) % 2 ** 32;
    const transaction = { compId: followerCompId, number: (BigInt(seconds) << 32n) + BigInt(this.#local) };
    const name = branchName(transaction);
    await onEach(changes, async ({ shard, position, apply }) => {
      await shard.begin(name, position);
      await apply();
    });
    if (changes.length === 1 && inMetadata === null)
      await onEach(changes, ({ shard }) => shard.end(name, 'commit'));
    else {
      await this.#metadata.query('START TRANSACTION');
      await inMetadata?.(this.#metadata);
      await onEach(changes, ({ shard }) => shard.end(name, 'prepare'));
      const shards = changes.map(({ id }) => id);
      if ((await this.#decide(transaction, 'commit', shards)) === 'abort')
        throw new KlusterError(
          'engine_sql',
          `the transaction ${name} was prepared for too long, and is repeated`,
        );
      await this.#metadata.query('COMMIT', { timeoutMs });
      await onEach(changes, ({ shard }) => shard.endBranch(name, 'commit'));
    }
    for (const { shard, position } of changes) shard.committed(position);
  }

  /** The first decision is valid. */
  async #decide(
    { compId, number }: GlobalTransaction,
    wanted: 'commit' | 'abort',
    shards: readonly number[] | null,
  ): Promise<'commit' | 'abort'> {
    const { affectedRows } = await this.#metadata.execute(
      `INSERT IGNORE INTO ${this.#log} (comp_node_id, txn_id, next_txn_cmd, written_shards) VALUES (?, ?, ?, ?)`,
      [compId, number, wanted, shards && JSON.stringify(shards)],
      { timeoutMs },
    );
    if (affectedRows === 1) return wanted;
    const [row] = await this.#metadata.rows(
      `SELECT next_txn_cmd FROM ${this.#log} WHERE comp_node_id = ? AND txn_id = CAST(? AS UNSIGNED) FOR SHARE`,
      [compId, number],
    );
    if (row === undefined)
      throw new KlusterError('engine_sql', `${this.#log} takes no decision of a follower`);
    return textOf(row, 'next_txn_cmd') === 'commit' ? 'commit' : 'abort';
  }
}
