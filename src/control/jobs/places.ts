import type { JobId } from '../../base/core/ids.ts';

/** A job that has a place, or wants one. */
export interface Claim {
  readonly id: JobId;
  readonly clusters: readonly number[];
  readonly isBackground: boolean;
  readonly isBackup: boolean;
}

/**
 * Limits how many routine jobs run. One cluster gets at most a quarter of the places. Background work gets half of them, of which
 * half are only for backups.
 */
export class Places {
  readonly #count: number;
  readonly #taken = new Map<JobId, Claim>();

  constructor(count: number) {
    this.#count = count;
  }

  /** The job that gets the next place: the oldest one of the clusters with the fewest running jobs. */
  next<Wanting extends Claim>(wanting: readonly Wanting[]): Wanting | undefined {
    const taken = [...this.#taken.values()];
    if (taken.length >= this.#count) return undefined;
    const background = taken.filter(({ isBackground }) => isBackground);
    const takesBackup = background.length < this.#count / 2;
    const takesOther = takesBackup && background.filter(({ isBackup }) => !isBackup).length < this.#count / 4;
    const runningOf = ({ clusters }: Claim): number =>
      taken.filter((other) => other.clusters.some((id) => clusters.includes(id))).length;
    return wanting
      .filter(({ isBackground, isBackup }) => !isBackground || (isBackup ? takesBackup : takesOther))
      .map((claim) => ({ claim, running: runningOf(claim) }))
      .filter(({ running }) => running < this.#count / 4)
      .sort((one, other) => one.running - other.running || one.claim.id - other.claim.id)[0]?.claim;
  }

  take(claim: Claim): void {
    this.#taken.set(claim.id, claim);
  }

  release(job: JobId): void {
    this.#taken.delete(job);
  }
}
