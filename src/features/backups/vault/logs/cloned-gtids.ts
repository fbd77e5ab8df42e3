import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { LogInHistory } from './archived-log.ts';

/**
 * The header of a binary log names only the transactions in earlier logs of its server. Those that the server got by a
 * clone or from an image are missing there: it has them only in `mysql.gtid_executed`. So the archiver stores them beside
 * the logs, and they are added to the headers.
 */

const unionOf = (sets: readonly GtidSet[]): GtidSet =>
  sets.reduce((sum, one) => sum.union(one), GtidSet.empty);
const namedBy = (logs: readonly LogInHistory[]): GtidSet =>
  unionOf(logs.flatMap(({ head, gtids }) => [head.previous, gtids]));

/** Adds the transactions that the server had before its first log. */
export function withCloned(log: LogInHistory, cloned: GtidSet): LogInHistory {
  // A member of a group keeps its UUID when it is cloned again. This log is older than the clone.
  if (!cloned.intersect(log.gtids).isEmpty) return log;
  return { ...log, isHeadWhole: true, head: { ...log.head, previous: log.head.previous.union(cloned) } };
}

/** Earlier versions did not store the cloned transactions. For their logs, the image and the other logs show them. */
export function withWholeHeads(logs: readonly LogInHistory[], image: GtidSet): readonly LogInHistory[] {
  const partial = logs.filter(({ isHeadWhole }) => !isHeadWhole);
  if (partial.length === 0) return logs;
  const logged = namedBy(logs);
  // Such as the old shard of a split, or the cluster that was restored into this one.
  const ancestors = image.subtract(image.ofSourcesIn(logged));
  const known = logged.union(image);
  const cloned = new Map(
    [...Map.groupBy(partial, ({ server }) => server)].map(([server, own]) => [
      server,
      ancestors.union(clonedOf(own, logs, known)),
    ]),
  );
  return logs.map((log) =>
    log.isHeadWhole ? log : withCloned(log, cloned.get(log.server) ?? GtidSet.empty),
  );
}

/** @param own the logs of one server, in their order */
function clonedOf(own: readonly LogInHistory[], logs: readonly LogInHistory[], known: GtidSet): GtidSet {
  const executed = namedBy(own);
  const { all, last } = executed.beforeFirst();
  const [first] = own;
  if (first === undefined || (all.isEmpty && !first.head.previous.isEmpty)) return GtidSet.empty;
  const earlier = logs.filter(
    ({ server, createdAt }) => server !== first.server && createdAt < first.createdAt,
  );
  const before = unionOf(
    earlier.flatMap(({ head, pieces }) => [
      head.previous,
      ...pieces
        .filter(
          ({ committedAt, gtids }) => committedAt < first.createdAt * 1e6 || !gtids.intersect(all).isEmpty,
        )
        .map(({ gtids }) => gtids),
    ]),
  );
  const ofFormerPrimaries = before.subtract(before.ofSourcesIn(executed));
  // A group skips numbers, so only the last one must exist. If no log has it, the plan finds the gap.
  return all.intersect(known).union(last).union(ofFormerPrimaries);
}
