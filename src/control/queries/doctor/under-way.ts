import { metadataClusterId } from '../../../base/core/ids.ts';
import type { CatalogFacts } from './facts.ts';

/**
 * Objects that unfinished jobs are changing. For these, differences between the catalog and reality are
 * normal.
 */
export class UnderWay {
  readonly #locks: ReadonlySet<string>;
  readonly #incomplete: ReadonlySet<number>;
  readonly #known: ReadonlySet<number>;
  readonly #creating: boolean;

  constructor({ jobs, clusters }: CatalogFacts) {
    this.#locks = new Set(jobs.flatMap(({ locks }) => locks));
    this.#creating = jobs.some(({ jobType }) => jobType === 'create_cluster');
    this.#known = new Set(clusters.map(({ cluster }) => cluster.id));
    this.#incomplete = new Set(clusters.filter(({ complete }) => !complete).map(({ cluster }) => cluster.id));
  }

  /** A create_cluster job has no lock for its cluster, which may not have a row. */
  cluster(id: number): boolean {
    if (this.#locks.has(`cluster:${String(id)}`)) return true;
    return this.#creating && (this.#incomplete.has(id) || !this.#known.has(id));
  }

  machine(hostaddr: string): boolean {
    return this.#locks.has(`machine:${hostaddr}`);
  }

  /** By the name of the instance, which contains its cluster. */
  instance(name: string): boolean {
    if (name.startsWith('metadata')) return this.cluster(metadataClusterId);
    const [, id] = /^cluster(\d+)-/.exec(name) ?? [];
    return id !== undefined && this.cluster(Number(id));
  }
}
