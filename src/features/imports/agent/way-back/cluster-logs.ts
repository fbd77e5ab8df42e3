import type { GtidEvent } from '../../../../base/core/binary-log/gtid-events.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { withAll, type Opener } from '../../../../base/core/worker-pool.ts';
import { SourceChanged } from '../../../../base/engines/faults.ts';
import { copiesDatabase } from '../../../../base/engines/mysql/user-tables.ts';
import type { SqlAddress } from '../../../../base/engines/sql.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import type { RemoteTable } from '../../../../base/changes/rows/row-events.ts';
import type { ChangeSource, Read } from '../../../../base/changes/pipeline/follow.ts';
import { ShardChanges, type ShardWriter } from '../../../../base/changes/shard-changes.ts';
import type { SourceShards } from '../../../../base/changes/postgres/source-shards.ts';
import type { WayBackPosition } from '../../core/way-back.ts';
import type { Part } from '../../engines/postgres/way-back/cluster-tables.ts';

/** A part in the log of one shard. */
export interface LoggedPart extends RemoteTable {
  readonly part: Part;
  readonly shard: number;
}

export interface LogOptions {
  readonly shards: SourceShards;
  /** Of all shards. */
  readonly positions: WayBackPosition['read'];
  readonly parts: readonly Part[];
  readonly logAccount: Pick<SqlAddress, 'user' | 'password'>;
  readonly signal: AbortSignal;
}

type Reader = readonly [shard: number, changes: ShardChanges<LoggedPart>];

/** A commit may wait for acknowledgements. */
const commitSeconds = 20;

/** A table is wanted on all shards, because it can move. The changes that a move copies are left out. */
const readerOf =
  (shard: number, { shards, positions, parts, logAccount, signal }: LogOptions): Opener<Reader> =>
  async (work) => {
    const tables = parts
      .filter((part) => !part.isMirrored || part.shard === shard)
      .map((part) => ({ database: part.database, table: part.table, part, shard }));
    const position = GtidSet.parse(positions[shard] ?? '');
    const wanted = { position, tables, copiedBy: { database: copiesDatabase } };
    const address = { ...(await shards.primary(shard)), ...logAccount };
    return ShardChanges.with(address, wanted, signal, (changes) => work([shard, changes]));
  };

/** The logs of the present primaries. They stay open, because there are several rounds in each second. */
export class ClusterLogs implements ChangeSource<ChangedRows<LoggedPart>, readonly GtidEvent[]> {
  readonly #shards: SourceShards;
  readonly #readers: readonly Reader[];

  private constructor(shards: SourceShards, readers: readonly Reader[]) {
    this.#shards = shards;
    this.#readers = readers;
  }

  static with<T>(options: LogOptions, work: (logs: ClusterLogs) => Promise<T>): Promise<T> {
    const openers = Object.keys(options.positions).map((shard) => readerOf(Number(shard), options));
    return withAll(openers, (readers) => work(new ClusterLogs(options.shards, readers)));
  }

  get positions(): WayBackPosition['read'] {
    return Object.fromEntries(this.#readers.map(([shard, { position }]) => [shard, position.toString()]));
  }

  async read(writer: ShardWriter<LoggedPart>): Promise<Read> {
    let read: Read = 'nothing';
    for (const [, changes] of this.#readers) if ((await changes.read(writer)) !== 'nothing') read = 'some';
    return read;
  }

  release(): void {
    for (const [, changes] of this.#readers) changes.release();
  }

  /**
   * Passes on all that the snapshot of the shards' session can contain, and some later changes.
   * @throws SourceChanged
   */
  async readPastSnapshot(writer: ShardWriter<LoggedPart>): Promise<void> {
    for (const [shard, changes] of this.#readers) {
      const visible = await this.#shards.mayBeVisible(shard);
      if (!visible.contains(changes.position) || !(await changes.awaitCommits(visible, commitSeconds)))
        throw new SourceChanged(`shard ${String(shard)} does not commit, or has another primary`);
      await changes.read(writer);
    }
    await this.requireSamePrimaries();
  }

  /** @throws SourceChanged */
  async requireSamePrimaries(): Promise<void> {
    const primaries = await this.#shards.primaries();
    const isSame = ([shard, changes]: Reader): boolean => {
      const primary = primaries.get(shard) ?? null;
      return primary !== null && changes.isAt(primary);
    };
    if (primaries.size !== this.#readers.length || !this.#readers.every(isSame))
      throw new SourceChanged('the cluster has other shards, or one has another primary');
  }
}
