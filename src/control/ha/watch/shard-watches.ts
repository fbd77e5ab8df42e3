import type { ShardKind } from '../../catalog/shard-records.ts';
import type { InstanceView } from '../../../base/core/agent-protocol.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ShardId } from '../../../base/core/ids.ts';
import type { LastDiagnosis, ShardGate } from '../../jobs/services.ts';
import type { ShardWatch } from './shard-watch.ts';

interface KindWatch {
  readonly kind: ShardKind;
  readonly watch: ShardWatch;
}

/** The health checks of all shards, with one loop for each kind. */
export class ShardWatches implements ShardGate {
  readonly #all: readonly KindWatch[];

  constructor(kinds: readonly ShardKind[], watch: (kind: ShardKind) => ShardWatch) {
    this.#all = kinds.map((kind) => ({ kind, watch: watch(kind) }));
  }

  /** Loops that run already are not affected. */
  start(): void {
    for (const { watch } of this.#all) watch.start();
  }

  /** Ends the loops and waits for running checks. */
  async stop(): Promise<void> {
    await Promise.all(this.#all.map(({ watch }) => watch.stop()));
  }

  /** The loop for a shard. @throws KlusterError shard_not_found */
  of(shard: ShardId): ShardWatch {
    const found = this.#all.find(({ kind }) => kind.has(shard));
    if (found !== undefined) return found.watch;
    throw new KlusterError('shard_not_found', `there is no shard ${String(shard)}`);
  }

  /**
   * Something happened to the instance: checks its shards now.
   * @returns whether it may matter to other watches too
   */
  suspect(instance: InstanceView): boolean {
    return this.#concerned(instance, (watch) => watch.suspect(instance));
  }

  /** The instance works: checks its shards after all urgent ones. @returns see `suspect` */
  checkSoon(instance: InstanceView): boolean {
    return this.#concerned(instance, (watch) => watch.checkSoon(instance));
  }

  #concerned({ labels }: InstanceView, act: (watch: ShardWatch) => void): boolean {
    const { role } = labels;
    const owner = this.#all.find(({ kind }) => kind.ownRole !== undefined && kind.ownRole === role);
    const concerned =
      owner === undefined ? this.#all.filter(({ kind }) => kind.ownRole === undefined) : [owner];
    for (const { watch } of concerned) act(watch);
    return owner === undefined;
  }

  alone<T>(shard: ShardId, work: () => Promise<T>): Promise<T> {
    return this.of(shard).alone(shard, work);
  }

  lastDiagnosis(shard: ShardId): LastDiagnosis | null {
    return this.of(shard).lastDiagnosis(shard);
  }
}
