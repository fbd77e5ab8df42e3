import type { CpuLimit } from '../../base/core/model.ts';

/** The kernel's cpu controller for instances; each instance has a group `kluster/<id>`. */
export interface CgroupDriver {
  readonly version: 'v1' | 'v2';
  /**
   * Moves a process into the group of the instance, which is created if necessary. Call it immediately after
   * the start of the process.
   */
  join(id: string, pid: number): void;
  /**
   * Sets or removes the limit.
   * @returns the limit as the kernel reports it
   */
  setLimit(id: string, limit: CpuLimit | null): CpuLimit | null;
  /** Removes the group; its processes must have ended. */
  remove(id: string): void;
}

/** In µs; the period of a CPU quota. This is the kernel's default. */
export const periodUs = 100_000;

/** The minimum quota of the kernel is 1 ms. */
export const quotaUs = (cores: number): number => Math.max(1_000, Math.round(cores * periodUs));

export const coresOfQuota = (quota: number, period: number): number => quota / period;

/**
 * Adds the token of an instance to the names of its groups. Ids are unique only within an installation, but
 * several installations on one host share the parent group.
 */
export function tokened(driver: CgroupDriver, token: string): CgroupDriver {
  const group = (id: string): string => `${id}.${token}`;
  return {
    version: driver.version,
    join: (id, pid) => driver.join(group(id), pid),
    setLimit: (id, limit) => driver.setLimit(group(id), limit),
    remove: (id) => driver.remove(group(id)),
  };
}
