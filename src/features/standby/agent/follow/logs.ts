import { randomUUID } from 'node:crypto';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { Backlog } from '../../core/follow/backlog.ts';
import type { Spooled } from '../../core/follow/items.ts';
import type { FollowedShard } from '../../core/follow/protocol.ts';
import { positionAfter, type MetadataPosition } from '../../core/metadata-log.ts';
import { onEach } from '../../engines/mysql/follow/standby-commit.ts';
import type { StandbyShard } from '../../engines/mysql/follow/standby-shard.ts';
import { firstState, type SharedState } from '../../engines/mysql/position.ts';
import { Spool } from './spool.ts';

/** A log of the primary cluster, between its arrival and the rounds. */
export interface Log {
  readonly spool: Spool;
  readonly backlog: Backlog;
  /** For what an earlier follower has applied. */
  readonly isApplied: (item: Spooled) => boolean;
}

export interface ShardLog extends Log {
  readonly followed: FollowedShard;
  readonly shard: StandbyShard;
}

export interface Logs {
  readonly metadata: Log;
  readonly shards: readonly ShardLog[];
  /** With the metadata log. */
  readonly all: readonly Log[];
}

const metadataName = 'metadata';
const nameOf = ({ source }: FollowedShard): string => `shard-${String(source)}`;

/**
 * Opens the spools, and empties those that do not continue what the standby has.
 * @param shards claimed
 */
export async function openLogs(
  directory: string,
  shards: readonly Pick<ShardLog, 'followed' | 'shard'>[],
  definitions: { readonly start: MetadataPosition; readonly lastToken: string | null },
): Promise<{ readonly logs: Logs; readonly state: SharedState }> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const wanted = new Set([metadataName, ...shards.map(({ followed }) => nameOf(followed))]);
  for (const name of await readdir(directory))
    if (!wanted.has(name)) await rm(join(directory, name), { recursive: true, force: true });
  const logs: ShardLog[] = [];
  for (const { followed, shard } of shards) {
    const spool = await Spool.open(join(directory, nameOf(followed)));
    const { gtids } = shard.position;
    if (spool.first?.id !== followed.start || !gtids.contains(GtidSet.parse(spool.first.before)))
      await spool.clear();
    const isApplied = (item: Spooled): boolean =>
      item.kind === 'transaction' && gtids.has(item.source, item.number);
    logs.push({ followed, shard, spool, backlog: new Backlog(), isApplied });
  }
  const stored = shards.flatMap(({ shard }) => shard.position.shared ?? []);
  let state = stored.toSorted((one, other) => other.serial - one.serial)[0] ?? firstState(definitions.start);
  // The metadata or the shards of the standby have lost commits. A new copy of the definitions makes them agree again.
  if (state.metadata.token !== definitions.lastToken)
    state = { ...state, metadata: positionAfter(definitions.lastToken), spool: '' };
  const spool = await Spool.open(join(directory, metadataName));
  if (spool.first?.id !== state.spool || Number(spool.first.before) > state.through) {
    await spool.clear();
    const shared = { ...state, serial: state.serial + 1, spool: randomUUID(), through: 0 };
    await onEach(shards, ({ shard }) => shard.store({ shared }));
    state = shared;
  }
  const { through } = state;
  // Its old marks still tell how far the log is complete.
  const isApplied = ({ kind, knownAt }: Spooled): boolean => kind !== 'mark' && knownAt <= through;
  const metadata = { spool, backlog: new Backlog(), isApplied };
  return { logs: { metadata, shards: logs, all: [metadata, ...logs] }, state };
}

/** Reads from the spool until the backlog is full. */
export async function fillBacklog({ spool, backlog, isApplied }: Log): Promise<void> {
  while (!backlog.isFull && !spool.isScanned)
    for (const item of await spool.scan()) if (!isApplied(item)) backlog.add(item);
}

/** The latest time of the follower's clock in a spool. */
export const lastTimeOf = ({ tail, last, mark }: Spool): number =>
  tail.reduce(
    (latest, { knownAt }) => Math.max(latest, knownAt),
    Math.max(last?.begunAt ?? 0, mark?.knownAt ?? 0),
  );
