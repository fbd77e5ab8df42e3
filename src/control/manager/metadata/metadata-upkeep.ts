import type { Logger } from 'pino';
import type { Catalog } from '../../catalog/catalog.ts';
import { metadataPrimary } from '../../catalog/nodes/metadata-cluster.ts';
import { mirrorMetadata } from '../../catalog/metadata-mirror.ts';
import type { MetadataRecord } from '../../catalog/nodes/metadata-record.ts';
import { isDeadlineError, linkedSignal, withDeadline, type LinkedSignal } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { metadataShardId } from '../../../base/core/ids.ts';
import { sameAddress, type HostPort } from '../../../base/core/model.ts';
import { pause, sleep } from '../../../base/core/timing.ts';
import { numberOf } from '../../../base/engines/sql.ts';
import type { ComputeWatch } from '../../ha/watch/compute-watch.ts';
import type { ShardWatch } from '../../ha/watch/shard-watch.ts';
import { isStaleEpoch } from '../../jobs/environment.ts';
import type { Home } from '../home.ts';
import { storeMetadataNodes } from '../metadata-nodes.ts';

export interface MetadataUpkeepOptions {
  readonly home: Home;
  readonly catalog: Catalog;
  readonly watch: ShardWatch;
  readonly computeWatch: ComputeWatch;
  readonly logger: Logger;
}

const lookMs = 2000;
const againMs = 200;
/** In ms; short, because all requests wait for the start of a term. */
const lookAgainMs = 100;
/**
 * In ms; long enough for machines that start together. After this time an operator must find out why no
 * primary is proven.
 */
const patienceMs = 600_000;

/**
 * Maintains the metadata cluster during one term: repairs its replication, connects this manager to the
 * primary, and updates the public tables from the cluster's record.
 */
export class MetadataUpkeep {
  readonly #options: MetadataUpkeepOptions;
  readonly #ending = new AbortController();
  #isBehind = false;
  #mirroring: Promise<void> | null = null;
  #look: { readonly at: HostPort; readonly ending: LinkedSignal } | null = null;

  constructor(options: MetadataUpkeepOptions) {
    this.#options = options;
  }

  /**
   * Reserves an epoch for agents that no manager has used; undefined without replicas, because the only
   * metadata server then assigns epochs itself.
   */
  async begin(atLeast: number): Promise<number | undefined> {
    const { catalog, watch } = this.#options;
    const { signal } = this.#ending;
    catalog.metadataCluster.follow((record) => {
      this.#lead(record);
      catalog.database.layoutChanges.ring();
      this.#mirrorSoon();
    });
    if ((await catalog.metadataCluster.read(signal)) === undefined) return undefined;
    const next = await catalog.metadataCluster.change(
      (now) => ({ ...now, epoch: Math.max(now.epoch + 1, atLeast) }),
      signal,
    );
    watch.start();
    return next.epoch;
  }

  /**
   * Waits until the metadata database accepts writes; nothing else can start before.
   * @throws KlusterError metadata with the reason, when this takes too long
   */
  async untilOpen(lost: AbortSignal): Promise<void> {
    const linked = linkedSignal(this.#ending.signal, lost);
    try {
      await this.#waitUntilOpen(linked.signal);
    } finally {
      linked.release();
    }
  }

  async #waitUntilOpen(signal: AbortSignal): Promise<void> {
    const { catalog, watch, logger } = this.#options;
    const deadline = performance.now() + patienceMs;
    for (let isFirst = true; ; isFirst = false) {
      const closed = await this.#whyClosed(signal);
      if (closed === null) return;
      if (isFirst) logger.info({ reason: closed }, 'the start waits for the metadata cluster');
      if (performance.now() > deadline) {
        const reason = watch.lastDiagnosis(metadataShardId)?.reason ?? closed;
        throw new KlusterError('metadata', `the metadata cluster accepts no writes: ${reason}`);
      }
      await sleep(lookAgainMs, signal);
      const record = await catalog.metadataCluster.read(signal);
      if (record !== undefined) this.#lead(record);
    }
  }

  /** Writes the record to the public tables; call it once this manager leads. Undefined without replicas. */
  async mirror(signal: AbortSignal): Promise<MetadataRecord | undefined> {
    const { catalog, watch } = this.#options;
    watch.start();
    const record = await catalog.metadataCluster.read(signal);
    if (record !== undefined) await mirrorMetadata(catalog, record, signal);
    return record;
  }

  async end(): Promise<void> {
    this.#ending.abort(new Error('the term has ended'));
    await this.#options.watch.stop();
    await this.#mirroring;
  }

  #lead(record: MetadataRecord): void {
    const primary = metadataPrimary(record);
    this.#options.catalog.database.lead(primary);
    // A lost primary would not answer before the deadline.
    if (this.#look !== null && !sameAddress(this.#look.at, primary))
      this.#look.ending.abort(new KlusterError('metadata', 'another server is the primary now'));
  }

  async #whyClosed(signal: AbortSignal): Promise<string | null> {
    const { database } = this.#options.catalog;
    const ending = linkedSignal(signal);
    this.#look = { at: database.server, ending };
    try {
      const [row] = await withDeadline(lookMs, ending.signal, (bounded) =>
        database.administer((session) => session.rows('SELECT @@GLOBAL.super_read_only AS closed'), bounded),
      );
      return row !== undefined && numberOf(row, 'closed') === 0 ? null : 'its primary is closed for writes';
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof KlusterError) && !isDeadlineError(error)) throw error;
      return errorText(error);
    } finally {
      this.#look = null;
      ending.release();
    }
  }

  /** A change during a write is written by the next one. */
  #mirrorSoon(): void {
    if (this.#options.catalog.database.epoch === undefined) return;
    this.#isBehind = true;
    this.#mirroring ??= this.#mirrorAll().finally(() => {
      this.#mirroring = null;
    });
  }

  async #mirrorAll(): Promise<void> {
    const { signal } = this.#ending;
    while (this.#isBehind && !signal.aborted) {
      this.#isBehind = false;
      try {
        const record = await this.mirror(signal);
        await this.#options.computeWatch.updateOutdated(signal);
        const { home, catalog } = this.#options;
        if (record !== undefined) await storeMetadataNodes(home, catalog.metadataCluster, record);
      } catch (error) {
        if (signal.aborted || isStaleEpoch(error)) return;
        this.#options.logger.warn(
          { reason: errorText(error) },
          'the tables of the metadata cluster are written later',
        );
        this.#isBehind = true;
        await pause(againMs, signal);
      }
    }
  }
}
