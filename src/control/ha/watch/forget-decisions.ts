import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { followerCompId, parseBranchName } from '../../../base/core/global-transaction.ts';
import type { Cluster } from '../../../base/core/model.ts';
import { type SqlSession, numberOf } from '../../../base/engines/sql.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import type { Needless } from '../../catalog/logs/commit-log.ts';
import { eachShardsBranches } from './branches.ts';
import { computeNodeId } from '../../../base/core/ids.ts';

/** Rows per transaction. Commits of compute nodes may wait while its binary log is written. */
const pageSize = 2000;
/** In seconds. A restore compares a minute of logs, and reads one more. The clocks of servers may differ by a third one. */
const restoreSeconds = 180;
/** In seconds; a silent compute node holds decisions to commit no longer. */
const patienceSeconds = 7 * 86_400;
const limits = { connectTimeoutMs: 2000, statementTimeoutMs: 5000 };

export interface DecisionNeeds {
  readonly keptSeconds: number;
  /** The archives of the cluster lack the commits of so many seconds; null: it has none. */
  readonly unarchivedSeconds: number | null;
}

/**
 * Deletes the decisions of one cluster. Each round deletes what an earlier one has found needless, because a restore or a reader
 * may still see a branch that has just ended.
 */
export class OldDecisions {
  readonly #catalog: Catalog;
  readonly #cluster: Pick<Cluster, 'id' | 'name'>;
  #found: { readonly at: number; readonly needless: readonly Needless[] } | null = null;

  constructor(catalog: Catalog, cluster: Pick<Cluster, 'id' | 'name'>) {
    this.#catalog = catalog;
    this.#cluster = cluster;
  }

  /**
   * @returns the number of deleted decisions
   * @throws KlusterError engine_sql while a shard cannot be asked
   */
  async round(needs: DecisionNeeds, signal: AbortSignal): Promise<number> {
    const earlier = this.#found;
    const leastSeconds = needs.unarchivedSeconds === null ? 0 : restoreSeconds;
    if (earlier !== null && performance.now() - earlier.at < leastSeconds * 1000) return 0;
    const needless = await this.#survey(
      { ...needs, keptSeconds: Math.max(needs.keptSeconds, leastSeconds) },
      signal,
    );
    this.#found = needless.length === 0 ? null : { at: performance.now(), needless };
    let forgotten = 0;
    for (const { compId, kept, isDeleted } of needless) {
      const then = earlier?.needless.find((one) => one.compId === compId);
      if (then !== undefined)
        forgotten += await this.#forget({ ...then, kept: [...then.kept, ...kept] }, signal);
      if (isDeleted)
        await this.#catalog.clusterLogs.dropComputeNode(this.#cluster.name, computeNodeId(compId), signal);
    }
    return forgotten;
  }

  async #survey(
    { keptSeconds, unarchivedSeconds }: DecisionNeeds,
    signal: AbortSignal,
  ): Promise<readonly (Needless & { readonly isDeleted: boolean })[]> {
    const catalog = this.#catalog;
    const { id, name } = this.#cluster;
    const oldest = await catalog.database.peek((sql) => catalog.commitLog.oldest(sql, name), signal);
    if (oldest === undefined || oldest.at >= oldest.now - keptSeconds) return [];
    // After the time was read: branches that are prepared later belong to newer decisions.
    const names = await eachShardsBranches(catalog, id, (found) => Promise.resolve(found.names), signal);
    const prepared = names.flat().flatMap((branch) => parseBranchName(branch) ?? []);
    const before = (seconds: number): number => Math.max(0, Math.floor(oldest.now - keptSeconds - seconds));
    const commitsBefore = (seconds: number): number =>
      before(Math.max(Math.min(patienceSeconds, seconds), unarchivedSeconds ?? 0));
    const passed = await catalog.database.peek(
      (sql) => catalog.commitLog.passedByFollower(sql, name),
      signal,
    );
    const times = new Map<number, Needless['before']>([
      [followerCompId, { commit: commitsBefore(0), abort: Math.min(passed, before(0)) }],
    ]);
    // Before the nodes, each of which is recorded before it gets its partition.
    const deleted = new Set(
      await catalog.database.peek((sql) => catalog.clusterLogs.deciders(sql, name), signal),
    );
    const access = await catalog.nodeAccess(id, signal);
    for (const comp of await catalog.readComputeNodes({ clusterId: id }, signal)) {
      const seconds = await access.postgres(comp, signal, longestWork, limits).catch((error: unknown) => {
        if (error instanceof KlusterError) return Infinity;
        throw error;
      });
      times.set(comp.id, { commit: commitsBefore(seconds), abort: before(seconds) });
      deleted.delete(comp.id);
    }
    deleted.delete(followerCompId);
    for (const compId of deleted) times.set(compId, { commit: commitsBefore(0), abort: commitsBefore(0) });
    return [...times].map(([compId, own]) => ({
      compId,
      before: own,
      isDeleted: deleted.has(compId),
      kept: prepared.filter((one) => one.compId === compId).map(({ number }) => number),
    }));
  }

  async #forget(needless: Needless, signal: AbortSignal): Promise<number> {
    const { database, commitLog } = this.#catalog;
    for (let after = '0', forgotten = 0; ;) {
      const page = { after, limit: pageSize };
      const { count, last } = await database.write(
        (sql) => commitLog.forget(sql, this.#cluster.name, needless, page),
        signal,
      );
      forgotten += count;
      if (last === null) return forgotten;
      after = last;
    }
  }
}

/**
 * In seconds; the age of the oldest transaction that may be committing. Its process may be suspended, and must find the decision
 * when it continues: without an abort it would commit branches of which some were rolled back.
 */
async function longestWork(session: SqlSession): Promise<number> {
  const [row = {}] = await session.rows(
    `SELECT COALESCE(extract(epoch FROM now() - min(since)), 0)::float8 AS seconds FROM (
       SELECT CASE state WHEN 'disabled' THEN backend_start ELSE xact_start END AS since
         FROM pg_stat_activity WHERE state IS DISTINCT FROM 'idle in transaction'
       UNION ALL SELECT prepared FROM pg_prepared_xacts) AS work`,
  );
  return numberOf(row, 'seconds');
}
