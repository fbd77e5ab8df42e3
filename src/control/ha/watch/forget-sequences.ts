import { chunks } from '../../../base/core/worker-pool.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { withPostgres } from '../../../base/engines/postgres/connection.ts';
import { textOf, type SqlAddress } from '../../../base/engines/sql.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import { begunJobs } from '../../catalog/inspection.ts';
import { forgetSequences, settledSequences } from '../../catalog/logs/sequence-rows.ts';
import { definedNodes } from '../observe/compare-definitions.ts';

const rowsAtOnce = 200;

/**
 * Deletes the positions of sequences that were dropped, also with their database, or never committed. A sequence without its
 * position would repeat its values. So every compute node must lack it in two rounds.
 */
export class DroppedSequences {
  readonly #catalog: Catalog;
  readonly #cluster: ClusterId;
  #missing: ReadonlySet<string> = new Set();
  /** The end of the DDL log and the number of positions when none was missing. */
  #cleanAt = '';

  constructor(catalog: Catalog, cluster: ClusterId) {
    this.#catalog = catalog;
    this.#cluster = cluster;
  }

  /** @throws KlusterError while a compute node or one of its databases cannot be read */
  async round(signal: AbortSignal): Promise<void> {
    const earlier = this.#missing;
    const missing = await this.#survey(signal);
    if (missing === null) return;
    this.#missing = missing;
    for (const keys of chunks(
      [...this.#missing].filter((key) => earlier.has(key)),
      rowsAtOnce,
    ))
      await this.#catalog.database.write((sql) => forgetSequences(sql, this.#cluster, keys), signal);
  }

  /** Null: nothing new is known. */
  async #survey(signal: AbortSignal): Promise<ReadonlySet<string> | null> {
    const [catalog, clusterId] = [this.#catalog, this.#cluster];
    const missing = new Set(await catalog.database.read((sql) => settledSequences(sql, clusterId), signal));
    if (missing.size === 0) return missing;
    const cluster = await definedNodes(catalog, clusterId, signal);
    // After the positions, so that it includes the entries that have created their sequences.
    const entry = await cluster.lastEntry();
    const state = `${String(entry)} ${String(missing.size)}`;
    const all = await catalog.readComputeNodes({ clusterId }, signal);
    if (state === this.#cleanAt || all.length === 0 || cluster.nodes.length < all.length) return null;
    let hasWitness = false;
    for (const node of cluster.nodes) {
      await cluster.awaitEntry(node, entry);
      const { keys, isChangedByHand } = await sequencesOf(cluster.addressOf(node), signal);
      for (const key of keys) missing.delete(key);
      // The log may have what an administrator has dropped on a node alone.
      hasWitness ||= !isChangedByHand;
    }
    // A job may be making a compute node anew.
    const jobs = await catalog.database.peek(begunJobs, signal);
    if (!hasWitness || jobs.some(({ clusters }) => clusters.includes(clusterId))) return null;
    if (missing.size === 0) this.#cleanAt = state;
    return missing;
  }
}

async function sequencesOf(
  address: SqlAddress,
  signal: AbortSignal,
): Promise<{ readonly keys: readonly string[]; readonly isChangedByHand: boolean }> {
  const databases = await withPostgres(address, signal, (session) =>
    session.rows("SELECT datname::text FROM pg_database WHERE datname <> 'template0'"),
  );
  const found: { keys: string[]; isChangedByHand: boolean } = { keys: [], isChangedByHand: false };
  for (const database of databases.map((row) => textOf(row, 'datname')))
    await withPostgres({ ...address, database }, signal, async (session) => {
      for (const row of await session.rows(
        'SELECT id FROM kluster.sequences JOIN pg_sequence ON seqrelid = relid',
      ))
        found.keys.push(textOf(row, 'id'));
      const changes = await session.rows(
        "SELECT FROM kluster.ddl_progress WHERE scope = 'local' AND op_id > 1",
      );
      found.isChangedByHand ||= changes.length > 0;
    });
  return found;
}
