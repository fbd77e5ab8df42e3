import Type from 'typebox';
import { Check } from 'typebox/value';
import { archiveKey, archivesOf, type Archive } from '../../catalog/archives.ts';
import type { OperationHost } from '../../../../base/client/agent-operation.ts';
import { latestTime, type StoredLogs } from '../../core/latest-time.ts';
import { ArchiveFacts } from '../../core/operations.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { clusterId, type ShardId } from '../../../../base/core/ids.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { textOf } from '../../../../base/engines/sql.ts';
import { sleep, until as repeatUntil } from '../../../../base/core/timing.ts';
import type { StepView } from '../../../../control/jobs/mission.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { archiveHosts } from '../backup-storage/end-archive.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { longestWaitMs } from './choose-backup.ts';
import { candidatesOf } from './placement.ts';
import { stepPaths, type RestorePrepared } from './prepared.ts';

/** In ms; normally logs are stored within two seconds. */
const archiveMs = 120_000;
/** In ms; for the restart or the failover of a shard. */
const absenceMs = 30_000;
const absencePollMs = 500;

/** A server that has answered. */
const Answered = Type.Object({
  folder: Type.String(),
  /** All transactions that the server had committed. */
  executed: Type.String(),
});
type Answered = Type.Static<typeof Answered>;

/** Output of the step; null if an earlier version has run it. */
export const Awaited = Type.Union([
  Type.Object({
    /** Earlier versions list only the servers whose logs could not be stored in time. */
    behind: Type.Array(Answered),
    /** The folders that have everything that their shards had committed. Absent in jobs of earlier versions. */
    complete: Type.Optional(Type.Array(Type.String())),
    /** The latest time that can be restored, in µs since 1970; absent if it is unknown. */
    latest: Type.Optional(Type.Integer()),
  }),
  Type.Null(),
]);

/** The latest time that a restore has found, in µs since 1970; undefined if it is unknown. */
export function latestRestorable(steps: readonly StepView[]): number | undefined {
  const output = steps.find(({ path }) => path === stepPaths.archive)?.output;
  return Check(Awaited, output) ? output?.latest : undefined;
}

/**
 * Waits until the requested time has passed and the logs of the cluster are stored up to it. Shards that no
 * longer exist are skipped.
 */
export function awaitArchive(prepared: RestorePrepared): Step<Services> {
  const { source, until, metadata } = prepared;
  return {
    kind: 'step',
    key: 'archive',
    title: `wait until everything before ${restoreTimeText(until)} is stored`,
    deadlineMs: longestWaitMs + 2 * archiveMs,
    async run(context) {
      const { services, signal } = context;
      await sleep(Math.max(0, until / 1000 - Date.now()), signal);
      const archives = await services.catalog.database.read((sql) => archivesOf(services, sql), signal);
      const shards = await services.catalog.database.read(
        (sql) => services.catalog.shards.list(sql, clusterId(source.id)),
        signal,
      );
      const isNeeded = ({ shard, folder, storage }: Archive): boolean =>
        storage.name === prepared.storage &&
        (shard === null ? folder === metadata.folder : shards.some(({ id }) => id === shard));
      const outcomes = await Promise.all(
        archives.filter(isNeeded).map((one) => awaitOne(context, one, until)),
      );
      // The logs of deleted shards have ended. If all are deleted, so is the cluster.
      const images = candidatesOf(prepared);
      const existing = images.filter(({ shardId }) => shards.some(({ id }) => id === shardId));
      const folders = [metadata, ...(existing.length > 0 ? existing : images)].map(({ folder }) => folder);
      const latest = latestTime(folders, outcomes);
      // delete_shard waits until the logs are stored.
      const deleted = existing.length > 0 ? images.filter((image) => !existing.includes(image)) : [];
      return {
        behind: outcomes.flatMap(({ answered }) => answered ?? []),
        complete: [...outcomes.filter(({ isComplete }) => isComplete), ...deleted].map(
          ({ folder }) => folder,
        ),
        ...(latest !== null && { latest: Math.floor(latest) }),
      };
    },
  };
}

/**
 * Waits until everything that a shard has committed is stored, if its cluster has a backup. For a shard that will be deleted.
 * @throws KlusterError when the logs cannot be stored
 */
export async function awaitStoredLogs(context: Context, shard: ShardId): Promise<void> {
  const { services, signal } = context;
  const archives = await services.catalog.database.read((sql) => archivesOf(services, sql), signal);
  for (const archive of archives.filter((one) => one.shard === shard))
    await awaitStored(context, archive, await executedNow(context, archive), () => undefined);
}

async function awaitStored(
  { services, signal }: Context,
  archive: Archive,
  wanted: GtidSet,
  seen: (archived: Archived) => void,
): Promise<void> {
  const hosts = await archiveHosts(services, archive, signal);
  await repeatUntil(signal, archiveMs, `the binary logs of ${archive.folder} to be stored`, async () => {
    const archived = await readArchived(hosts, archive, signal);
    seen(archived);
    const missing = wanted.subtract(archived.gtids);
    return missing.isEmpty ? true : `${String(missing.size)} transactions are not`;
  });
}

interface Outcome extends StoredLogs {
  readonly answered: Answered | null;
  readonly isComplete: boolean;
}

/**
 * Continues with what is stored if a shard does not answer, because a lost shard is a common reason for a
 * restore. If it answers, a later step refuses a time up to which its logs are not stored.
 */
async function awaitOne(context: Context, archive: Archive, until: number): Promise<Outcome> {
  const { signal } = context;
  const { folder } = archive;
  const askedAt = Date.now() * 1000;
  let archived: Archived = { gtids: GtidSet.empty, until: null };
  let executed: GtidSet | null = null;
  try {
    executed = await executedSoon(context, archive, until);
    await awaitStored(context, archive, executed, (now) => (archived = now));
    // The later step checks these too, because the agent may have stored them where the manager does not see them.
    return { folder, until: askedAt, answered: { folder, executed: executed.toString() }, isComplete: true };
  } catch (error) {
    signal.throwIfAborted();
    await context.note(`the last transactions of ${folder} may be missing: ${errorText(error)}`);
    const answered = executed === null ? null : { folder, executed: executed.toString() };
    return { folder, until: archived.until, answered, isComplete: false };
  }
}

/**
 * Like `executedNow`, but waits for a shard that may be back soon, because its last commits may not be stored yet.
 * @param until the restored time, in µs since 1970
 */
async function executedSoon(context: Context, archive: Archive, until: number): Promise<GtidSet> {
  const deadline = performance.now() + absenceMs;
  for (; ; await sleep(absencePollMs, context.signal)) {
    try {
      return await executedNow(context, archive);
    } catch (error) {
      context.signal.throwIfAborted();
      if (performance.now() > deadline || !(await mayGetMore(context, archive, until))) throw error;
    }
  }
}

/** Whether a machine of the shard runs, and the stored logs are not known to reach the time. */
async function mayGetMore({ services, signal }: Context, archive: Archive, until: number): Promise<boolean> {
  const { shard } = archive;
  if (shard === null) return false;
  const nodes = await services.catalog.readStorageNodes({ shardId: shard }, signal);
  const online = nodes.filter(({ hostaddr }) => services.liveness.isOnline(hostaddr));
  if (online.length === 0) return false;
  const stored = await readArchived(
    online.map((node) => services.agents.of(node)),
    archive,
    signal,
  );
  return (stored.until ?? 0) < until;
}

/** All transactions committed until now. */
async function executedNow({ services, signal }: Context, { shard }: Archive): Promise<GtidSet> {
  if (shard === null) {
    const [executed = ''] = await services.catalog.database.read(
      (sql) => sql.rows('SELECT @@GLOBAL.gtid_executed AS value', [], (row) => textOf(row, 'value')),
      signal,
    );
    return GtidSet.parse(executed);
  }
  const now = await readShard(services, shard, signal);
  return GtidSet.parse(await now.access.mysql(now.primary, signal, executedGtids));
}

type Archived = Pick<StoredLogs, 'until'> & { readonly gtids: GtidSet };

async function readArchived(
  hosts: readonly OperationHost[],
  archive: Archive,
  signal: AbortSignal,
): Promise<Archived> {
  let gtids = GtidSet.empty;
  let until: number | null = null;
  for (const host of hosts) {
    const view = await host.operation(archiveKey(archive), { signal }).catch((error: unknown) => {
      if (error instanceof KlusterError) return null;
      throw error;
    });
    const facts = view?.progress?.facts;
    if (!Check(ArchiveFacts, facts)) continue;
    gtids = gtids.union(GtidSet.parse(facts.gtids));
    // Later times cannot be restored if earlier transactions are missing.
    if (facts.missing === '' && facts.storedAt > 0) until = Math.max(until ?? 0, facts.storedAt * 1000);
  }
  return { gtids, until };
}
