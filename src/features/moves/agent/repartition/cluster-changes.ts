import type { GtidEvent } from '../../../../base/core/binary-log/gtid-events.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { SqlAddress } from '../../../../base/engines/sql.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import type { FollowedTable } from '../../../../base/changes/rows/changed-keys.ts';
import type { CopyNotes } from '../../../../base/changes/copy-notes.ts';
import type { ChangeSource, Read } from '../../../../base/changes/pipeline/follow.ts';
import { ShardChanges, type ShardWriter } from '../../../../base/changes/shard-changes.ts';
import type { SourcePart } from '../../../../base/changes/postgres/source-part.ts';
import type { SourceShards } from '../../../../base/changes/postgres/source-shards.ts';

export type LoggedPart = FollowedTable & { readonly part: SourcePart };

/** GTID sets by shard. */
type Positions = CopyNotes['applied'];

export interface ClusterSource extends Pick<CopyNotes, 'begun' | 'applied'> {
  readonly shards: SourceShards;
  readonly parts: readonly SourcePart[];
  /** Reads the binary logs. */
  readonly logAccount: Pick<SqlAddress, 'user' | 'password'>;
  /** It ends when it has read at least these transactions. */
  readonly until: Positions | null;
  readonly signal: AbortSignal;
}

/** The changes of tables on all shards of a cluster. Each round reads from the primaries of this moment. */
export class ClusterChanges implements ChangeSource<ChangedRows<LoggedPart>, readonly GtidEvent[]> {
  readonly #source: ClusterSource;
  #position: Positions;

  constructor(source: ClusterSource) {
    this.#source = source;
    this.#position = source.applied;
  }

  get position(): Positions {
    return this.#position;
  }

  async read(writer: ShardWriter<LoggedPart>): Promise<Read> {
    const { shards, parts, logAccount, begun, until, signal } = this.#source;
    let read: Read = 'nothing';
    for (const [id, gtids] of Object.entries(this.#position)) {
      const [shard, position] = [Number(id), GtidSet.parse(gtids)];
      if (position.contains(await shards.executed(shard))) continue;
      const tables = parts.filter((part) => part.shard === shard).map((part) => ({ ...part.followed, part }));
      const wanted = { position, tables, begun: GtidSet.parse(begun[id] ?? '') };
      const address = { ...(await shards.primary(shard)), ...logAccount };
      const reached = await ShardChanges.with(address, wanted, signal, async (changes) => {
        await changes.read(writer);
        changes.release();
        return changes.position;
      });
      if (!position.contains(reached)) read = 'some';
      this.#position = { ...this.#position, [id]: reached.toString() };
    }
    if (until === null) return read;
    // A shard that was added or deleted meanwhile is in only one of the two.
    const isReached = ([id, gtids]: readonly [string, string]): boolean =>
      GtidSet.parse(gtids).contains(GtidSet.parse(until[id] ?? ''));
    return Object.entries(this.#position).every(isReached) ? 'last' : read;
  }
}
