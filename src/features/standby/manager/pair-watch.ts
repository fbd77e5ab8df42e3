import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { type ClusterId, metadataClusterId } from '../../../base/core/ids.ts';
import { spread, WatchLoop, type WatchContext } from '../../../control/ha/watch/watch-loop.ts';
import { isStaleEpoch } from '../../../control/jobs/environment.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { Resources } from '../../../base/system/resources.ts';
import type { Side } from '../../../base/core/pairs/side.ts';
import type { FindLogReaders } from '../../../control/manager/feature.ts';
import { repeatOnChanges } from '../../../control/manager/repeat-in-term.ts';
import { keepPoolers } from '../missions/closure/poolers.ts';
import { keepShards } from '../missions/copy/keep-shards.ts';
import { keepContact } from '../missions/end/leaving.ts';
import { removeRetiredFollowers } from '../missions/keep/follower.ts';
import { keepSide } from '../missions/keep/keep-following.ts';
import { keepKeys } from '../missions/keys/new-keys.ts';
import { findSide, peekSides, writeSides, type Scope } from '../missions/pair/sides.ts';
import { settleSide } from '../missions/switch/settle.ts';

interface Duty {
  /** Also the key in `watchErrors` of a side. */
  readonly subject: string;
  readonly intervalMs: number;
  check(scope: Scope, side: Side): Promise<unknown>;
}

/** Each has a loop of its own, so that a silent peer does not hold up the others. */
const duties: readonly Duty[] = [
  { subject: 'peers', intervalMs: 1000, check: keepContact },
  { subject: 'roles', intervalMs: 500, check: settleSide },
  { subject: 'poolers', intervalMs: 2000, check: keepPoolers },
  {
    subject: 'followers',
    intervalMs: 1000,
    async check(scope, { cluster }) {
      const kept = await keepSide(scope, cluster, 'news');
      if (kept !== null) await keepShards(scope, kept.side, kept.facts);
    },
  },
  { subject: 'keys', intervalMs: 3000, check: keepKeys },
];

const refreshMs = 2000;
const afterFailureMs = 1000;

/** Users see the error as a problem of the side, until a check succeeds. */
async function perform(scope: Scope, duty: Duty, cluster: ClusterId): Promise<void> {
  const side = await findSide(scope, cluster);
  if (side === undefined) return;
  const before = side.watchErrors[duty.subject] ?? null;
  const error = await duty.check(scope, side).then(
    () => null,
    (thrown: unknown) => {
      if (scope.signal.aborted || isStaleEpoch(thrown)) throw thrown;
      return errorText(thrown);
    },
  );
  if (error === before) return;
  if (error !== null)
    scope.services.logger.warn({ cluster, reason: error }, `a check of the ${duty.subject} has failed`);
  await writeSides(scope, (sides, sql) => sides.setWatchError(sql, cluster, duty.subject, error));
}

type NamedWatch = readonly [name: string, watch: Pick<WatchLoop<ClusterId>, 'start' | 'stop'>];

/** Keeps standbys following, and the sides of each pair informed about each other. */
export function watchPairs(context: WatchContext, services: Services): readonly NamedWatch[] {
  return duties.map((duty) => {
    const loop: WatchLoop<ClusterId> = new WatchLoop<ClusterId>(context, {
      subject: `${duty.subject} of pairs`,
      limits: { routine: 32, urgent: 4 },
      refreshMs,
      async refresh(signal) {
        const all = await peekSides({ services, signal }, (sides, sql) => sides.list(sql));
        for (const { cluster } of all) loop.add(cluster);
        loop.removeOthers(new Set(all.map(({ cluster }) => cluster)));
      },
      async check(cluster, { signal }) {
        await perform({ services, signal }, duty, cluster);
        return spread(duty.intervalMs);
      },
      failed(cluster, error) {
        services.logger.warn(
          { cluster, reason: errorText(error) },
          `the ${duty.subject} of pairs are checked again`,
        );
        return spread(afterFailureMs);
      },
    });
    return [`watch of the ${duty.subject} of pairs`, loop];
  });
}

export function startFollowerRemovals(services: Services, resources: Resources): void {
  const work = (signal: AbortSignal): Promise<boolean> => removeRetiredFollowers({ services, signal });
  repeatOnChanges(services, { name: 'removal of former followers', intervalMs: 3000, work }, resources);
}

/** A standby also reads the metadata's logs. What it has received but not applied is lost with the machine of its follower. */
export const standbyReaders: FindLogReaders = async ({ services }, signal) => {
  const all = await peekSides({ services, signal }, (sides, sql) => sides.list(sql));
  // A former primary saves from its logs what has never arrived.
  const read = all.filter(({ role, state }) => role === 'primary' || state === 'returning');
  return ({ clusterId }) =>
    read
      .filter(({ cluster }) => clusterId === cluster || clusterId === metadataClusterId)
      .map(({ cluster, shards, following, createdAt }) => {
        const applied = shards.every(({ state }) => state === 'following') ? following?.appliedUntil : null;
        return { name: `the standby of cluster ${String(cluster)}`, has: applied ?? createdAt.getTime() };
      });
};
