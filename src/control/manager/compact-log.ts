import { hasNote, proofNotes } from '../../base/core/definition-snapshot.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../base/core/ids.ts';
import { agedSnapshot, deleteSnapshot, isLogInUse, replaceBeginning } from '../catalog/logs/compaction.ts';
import { newestSnapshot, readSnapshot, type StoredSnapshot } from '../catalog/logs/definition-snapshots.ts';
import type { Services } from '../jobs/services.ts';
import { entriesWorthSnapshot } from '../missions/clusters/refresh-snapshot.ts';

/** Null if the snapshot loads on every machine that may have to make a compute node anew. */
async function failureOf(
  { catalog, agents }: Services,
  clusterId: ClusterId,
  { parts, postgresMajor }: StoredSnapshot,
  signal: AbortSignal,
): Promise<string | null> {
  const items = parts.flatMap((part) => part.items);
  // Later entries may not fit what only that node has had.
  if (items.some((item) => hasNote(item, proofNotes.byHand)))
    return 'its compute node was changed with kluster.local_ddl or kluster.skip_ddl()';
  if (!items.slice(-1).some((item) => hasNote(item, proofNotes.plain))) return 'it does not end with a proof';
  const nodes = await catalog.database.read((sql) => catalog.computeNodes.list(sql, { clusterId }), signal);
  if (nodes.length === 0)
    throw new KlusterError('metadata', `cluster ${String(clusterId)} has no compute node`);
  for (const node of new Map(nodes.map((one) => [one.hostaddr, one])).values()) {
    const wanted = await catalog.database.read((sql) => catalog.topologies.wanted(sql, node.id), signal);
    const topology = JSON.stringify({ ...wanted.topology, metadata: null });
    const failure = await agents
      .of(node)
      .trySnapshot(node.instanceId, { parts, postgresMajor, topology }, { signal });
    if (failure !== null) return failure;
  }
  return null;
}

/** After so many trials without a result, as at their deadline, a snapshot makes way for the next. */
const mostAttempts = 3;

/** Replaces the beginning of a DDL log by the oldest snapshot, once that is old enough. Used or not, it then makes way for the next. */
export class LogCompaction {
  readonly #services: Services;
  readonly #id: ClusterId;
  #tried = { entry: 0, attempts: 0 };

  constructor(services: Services, id: ClusterId) {
    this.#services = services;
    this.#id = id;
  }

  async round(keptSeconds: number, signal: AbortSignal): Promise<void> {
    const id = this.#id;
    const { database, clusters, sides } = this.#services.catalog;
    const due = await database.read(async (sql) => {
      const cluster = await clusters.find(sql, id);
      const aged = cluster && (await agedSnapshot(sql, cluster, keptSeconds));
      if (cluster === undefined || aged === undefined || (await isLogInUse(sql, sides, cluster, aged)))
        return undefined;
      return { cluster, ...aged, newest: await newestSnapshot(sql, id) };
    }, signal);
    if (due === undefined) return;
    const { cluster, entry, items, replaced, newest } = due;
    const snapshot =
      replaced < 2 * items + entriesWorthSnapshot ? undefined : await this.#proven(entry, signal);
    if (snapshot !== undefined) {
      await database.write((sql) => replaceBeginning(sql, sides, cluster, snapshot), signal);
      this.#services.logger.info({ cluster: id, entry, replaced, items }, 'the DDL log was compacted');
    }
    if (entry < newest) await database.write((sql) => deleteSnapshot(sql, id, entry), signal);
  }

  async #proven(entry: number, signal: AbortSignal): Promise<StoredSnapshot | undefined> {
    const { catalog, logger } = this.#services;
    this.#tried = { entry, attempts: this.#tried.entry === entry ? this.#tried.attempts + 1 : 1 };
    if (this.#tried.attempts > mostAttempts) return undefined;
    const snapshot = await catalog.database.administer(
      (session) => readSnapshot(session, this.#id, entry),
      signal,
    );
    const reason =
      snapshot === undefined ? null : await failureOf(this.#services, this.#id, snapshot, signal);
    this.#tried.attempts = reason === null ? 0 : mostAttempts;
    if (reason === null) return snapshot;
    logger.warn(
      { cluster: this.#id, entry, reason },
      'the DDL log is not compacted, because its snapshot is unfit',
    );
    return undefined;
  }
}
