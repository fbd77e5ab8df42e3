import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type CpuLimit } from '../../../base/core/model.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { NodePlace } from './shard-now.ts';

/** The kernel stores quotas in µs and weights as integers. */
const kernelPrecision = 0.02;

export function sameLimit(left: CpuLimit | null, right: CpuLimit | null, precision = 0): boolean {
  if (left === null || right === null) return left === right;
  return left.mode === right.mode && Math.abs(left.cores - right.cores) <= precision;
}

export const describeLimit = (limit: CpuLimit | null): string =>
  limit === null ? 'no limit' : `a ${limit.mode} of ${String(limit.cores)} cores`;

/**
 * Sets the limit in the kernel, now and for later starts, and reads it back.
 * @throws KlusterError cgroup_unavailable
 */
export async function setCpuLimit(
  { services, signal }: StepContext<Services>,
  node: NodePlace,
  limit: CpuLimit | null,
): Promise<void> {
  const found = await services.agents.of(node).setCpuLimit(node.instanceId, limit, { signal });
  if (sameLimit(limit, found, kernelPrecision)) return;
  throw new KlusterError(
    'cgroup_unavailable',
    `the kernel has ${describeLimit(found)} for ${colonAddress(node)} after ${describeLimit(limit)} was set`,
  );
}
