import Type from 'typebox';
import Value from 'typebox/value';
import { unfinishedRequests } from '../../../../control/catalog/jobs.ts';
import { doubledDelayMs } from '../../../../base/core/timing.ts';
import { ownJob } from '../../../../control/jobs/directory.ts';
import { hasWork } from '../../core/shard-work.ts';
import { defineSideNote, type Side } from '../../../../base/core/pairs/side.ts';
import { findSide, readNote, writeNote, type Scope } from '../pair/sides.ts';
import { copyShardsJob, findingsNote, findingsOf, workOf, type Finding } from './findings.ts';

/** What the follower reports about the shards of the primary cluster. */
interface Followed {
  readonly shards: readonly {
    readonly source: number;
    readonly lost: string | null;
    readonly isGone: boolean;
  }[];
}

/** The last job that the watch has started: its work as JSON, and how many in a row had this work. */
const lastJobNote = defineSideNote(
  'last-copy-job',
  Type.Object({ work: Type.String(), count: Type.Integer(), at: Type.Number() }),
);

/** The same work again and again would load the primary cluster and the link for nothing. */
const pauses = { firstDelayMs: 10_000, maximumDelayMs: 1_800_000 };
/** In ms; a copy is not begun while the peer is silent, because it holds the lock of the cluster. */
const silenceMs = 15_000;

/**
 * Starts `copy_standby_shards` when the shards of a side do not fit those of its peer.
 * @param facts of the follower that runs for this state of the side; null without one
 */
export async function keepShards(scope: Scope, side: Side, facts: Followed | null): Promise<void> {
  const { cluster, role, state, peer } = side;
  if (state !== 'running' && state !== 'alone') return;
  const findings = await keepFindings(scope, side, facts);
  const now = Date.now();
  const isLed =
    peer.role === 'primary' && peer.term === side.term && now - side.peerSeenAt.getTime() < silenceMs;
  if (role === 'standby' && (side.isStopped || !isLed)) return;
  const work = await workOf(scope, side, findings);
  if (!hasWork(work) || (await isTakenCareOf(scope, side))) return;
  const text = JSON.stringify(work);
  const last = await readNote(scope, cluster, lastJobNote);
  const sinceMs = Math.abs(now - (last?.at ?? 0));
  const count = last?.work === text && sinceMs < 2 * pauses.maximumDelayMs ? last.count : 0;
  if (count > 0 && sinceMs < doubledDelayMs(pauses, count)) return;
  await writeNote(scope, cluster, lastJobNote, { work: text, count: count + 1, at: now });
  await scope.services.jobs.submit(ownJob(copyShardsJob, { cluster_id: String(cluster) }));
}

/** Whether a job copies shards, or has done so since the side was read. */
async function isTakenCareOf(scope: Scope, { cluster, shards }: Side): Promise<boolean> {
  const { database } = scope.services.catalog;
  const running = await database.read((sql) => unfinishedRequests(sql, copyShardsJob), scope.signal);
  if (running.some(({ paras }) => Number(paras['cluster_id']) === cluster)) return true;
  return !Value.Equal((await findSide(scope, cluster))?.shards, shards);
}

/** Stores the findings, because the job reads them later. */
async function keepFindings(scope: Scope, side: Side, facts: Followed | null): Promise<readonly Finding[]> {
  const stored = await findingsOf(scope, side);
  if (facts === null) return stored;
  const found = side.shards.flatMap(({ peer, start }): Finding[] => {
    const shard = facts.shards.find(({ source }) => source === peer);
    if (shard === undefined || (shard.lost === null && !shard.isGone)) return [];
    return [{ peer, start, lost: shard.lost, isGone: shard.isGone }];
  });
  if (!Value.Equal(found, stored)) await writeNote(scope, side.cluster, findingsNote, found);
  return found;
}
