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
    for (const node of cluster.nodes) {
      await cluster.awaitEntry(node, entry);
      for (const key of await sequenceKeys(cluster.addressOf(node), signal)) missing.delete(key);
    }
    // A job may be making a compute node anew.
    const jobs = await catalog.database.peek(begunJobs, signal);
    if (jobs.some(({ clusters }) => clusters.includes(clusterId))) return null;
    if (missing.size === 0) this.#cleanAt = state;
    return missing;
  }
}

async function sequenceKeys(address: SqlAddress, signal: AbortSignal): Promise<readonly string[]> {
  const names = (database: string, query: string): Promise<readonly string[]> =>
    withPostgres({ ...address, database }, signal, async (session) =>
      (await session.rows(query)).map((row) => textOf(row, 'name')),
    );
  const keys: (readonly string[])[] = [];
  for (const database of await names(
    'postgres',
    "SELECT datname::text AS name FROM pg_database WHERE datname <> 'template0'",
  ))
    keys.push(
      await names(
        database,
        'SELECT id AS name FROM kluster.sequences JOIN pg_catalog.pg_sequence ON seqrelid = relid',
      ),
    );
  return keys.flat();
}
