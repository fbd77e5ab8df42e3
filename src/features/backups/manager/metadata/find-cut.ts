import type { Static } from 'typebox';
import { writtenShards, forgottenUntil } from '../../../../control/catalog/logs/commit-log.ts';
import type { PastServer } from '../../agent/operations/past-server.ts';
import {
  consistentCut,
  uncertainTransactions,
  withoutEmptyBranches,
  type CutInput,
  type LogAhead,
  type ShardTail,
  withForgotten,
} from '../../core/consistent-cut.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { ImageStore } from '../../vault/image/image-store.ts';
import { LogStore } from '../../vault/logs/log-store.ts';
import { readTail, type Tail } from '../../vault/logs/read-tail.ts';
import { planReplay } from '../../vault/logs/replay-plan.ts';
import type { Cut, CutShard } from '../../missions/restore/past-of-cluster.ts';
import { planLogs, type PlannedLogs } from './plan-logs.ts';

/** In µs; the part of the logs that is compared. */
export const tailUs = 60_000_000;
/**
 * In µs; maximum difference between the clocks of two shards plus the time between the prepares of two
 * branches.
 */
export const marginUs = 10_000_000;

export interface CutWish {
  readonly cluster: string;
  readonly shards: readonly CutShard[];
  /** In µs since 1970. */
  readonly until: number;
  readonly withPlace: PastServer['withPlace'];
}

type PlannedShard = CutShard & PlannedLogs;

export interface PlannedCut {
  readonly wish: CutWish;
  readonly shards: readonly PlannedShard[];
  /** In µs since 1970; from here on the logs of all shards are compared. */
  readonly from: number;
}

/** @throws KlusterError restore_time_unreachable, backup_damaged */
export async function planCut(wish: CutWish, signal: AbortSignal): Promise<PlannedCut> {
  const shards: PlannedShard[] = [];
  for (const shard of wish.shards) shards.push({ ...shard, ...(await planLogs(shard, wish, signal)) });
  return { wish, shards, from: Math.max(tailUs, ...shards.map(({ reaches }) => reaches)) - tailUs };
}

/**
 * Recent transactions with a commit decision at the restored time.
 * @param session on the metadata of that time
 */
export async function decidedThen(
  session: SqlSession,
  { wish: { cluster, until }, from }: PlannedCut,
): Promise<ReadonlySet<string>> {
  return new Set((await writtenShards(session, cluster, { from: from - marginUs, until })).keys());
}

/**
 * Finds the position at which the logs of each shard must end, and the versions of MySQL that wrote their last commits.
 * @param session on the metadata of a little later than the restored time, if they exist
 * @throws KlusterError restore_time_unreachable, backup_damaged
 */
export async function findCut(
  session: SqlSession,
  planned: PlannedCut,
  decided: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<{ cut: Static<typeof Cut>; logVersions: string[] }> {
  const { wish, from } = planned;
  const tails: ShardTail[] = [];
  const logVersions = new Set<string>();
  let isCompressed = false;
  for (const shard of planned.shards) {
    await requireArchived(session, planned, shard, signal);
    const { steps, hasCompressed, versions } = await tailOf(shard, from, wish, signal);
    for (const version of versions) logVersions.add(version);
    isCompressed ||= hasCompressed;
    tails.push({ shard: shard.shard, steps, knownFrom: Math.max(from, shard.imageAt) + marginUs });
  }
  const time = { from: from - marginUs, until: wish.until + tailUs };
  const written = await writtenShards(session, wish.cluster, time);
  const ahead: LogAhead[] = [];
  for (const shard of written.size === 0 || isCompressed ? [] : planned.shards)
    ahead.push(...(await readAhead(shard, planned, signal)));
  const known = withoutEmptyBranches({ tails, decisions: written }, ahead);
  // A commit follows its decision within the tail, and has another clock.
  const decisions = withForgotten(
    { tails, decisions: known },
    (await forgottenUntil(session, wish.cluster)) + 2 * tailUs,
  );
  const { ends, commits, aborts } = consistentCut({ tails, decisions, decided });
  if (isCompressed) await requireCertain(session, wish, { tails, decisions, decided }, ends.size > 0);
  const cut = {
    ends: [...ends].map(([shard, { gtid, committedAt }]) => ({ shard, before: gtid, at: committedAt })),
    commits: [...commits],
    aborts: [...aborts],
  };
  return { cut, logVersions: [...logVersions] };
}

/**
 * @param isCut whether the logs of a shard end early, maybe before prepares that cannot be read
 * @throws KlusterError restore_time_unreachable
 */
async function requireCertain(
  session: SqlSession,
  { cluster, until }: CutWish,
  input: CutInput,
  isCut: boolean,
): Promise<void> {
  const from = Math.max(...input.tails.map(({ knownFrom }) => knownFrom));
  const recent = from >= until ? [] : (await writtenShards(session, cluster, { from, until })).keys();
  if (!isCut && uncertainTransactions({ ...input, decided: new Set(recent) }).length === 0) return;
  throw new KlusterError(
    'restore_time_unreachable',
    `the binary logs before ${restoreTimeText(until)} have compressed transactions (binlog_transaction_compression), and it is unknown whether a transaction over several shards is complete in them: choose another time, such as a second earlier`,
  );
}

function tailOf(
  { place, plan }: PlannedShard,
  from: number,
  { until, withPlace }: CutWish,
  signal: AbortSignal,
): Promise<Tail> {
  return withPlace(place, (opened) =>
    readTail(new LogStore(opened), { steps: plan.steps, from, until }, signal),
  );
}

/** Returns nothing if the logs after the restored time are damaged or incomplete, which must not prevent the restore. */
async function readAhead(
  { shard, place, image, isComplete }: PlannedShard,
  { from, wish }: PlannedCut,
  signal: AbortSignal,
): Promise<readonly LogAhead[]> {
  const until = wish.until + tailUs;
  try {
    return await wish.withPlace(place, async (opened) => {
      const store = new LogStore(opened);
      const { gtids } = await new ImageStore(opened).manifest(image, signal);
      const plan = planReplay(await store.history(signal), { from: GtidSet.parse(gtids), until });
      const { steps, hasCompressed } = await readTail(store, { steps: plan.steps, from, until }, signal);
      const completeUntil = isComplete === true && plan.gap === null ? Infinity : plan.reaches - marginUs;
      return hasCompressed ? [] : [{ shard, names: new Set(steps.map(({ name }) => name)), completeUntil }];
    });
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof KlusterError && error.kind === 'backup_damaged') return [];
    throw error;
  }
}

/**
 * Checks that the logs of a shard end early because nothing was written, not because they were not stored.
 * @throws KlusterError restore_time_unreachable
 */
async function requireArchived(
  session: SqlSession,
  { from, wish }: PlannedCut,
  shard: PlannedShard,
  signal: AbortSignal,
): Promise<void> {
  const { reaches, imageAt, place } = shard;
  const until = from + marginUs;
  const since = Math.max(reaches - tailUs, imageAt) + marginUs;
  if (since >= until || shard.isComplete === true) return;
  const written = await writtenShards(session, wish.cluster, { from: since, until, shard: shard.shard });
  if (written.size === 0) return;
  const known = new Set((await tailOf(shard, reaches - tailUs, wish, signal)).steps.map(({ name }) => name));
  if ([...written.keys()].every((name) => known.has(name))) return;
  throw new KlusterError(
    'restore_time_unreachable',
    `the binary logs in ${place.folder} are stored until ${restoreTimeText(reaches)}, those of other shards for longer: choose a time that is not later`,
  );
}
