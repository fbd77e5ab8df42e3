import { hasCode } from '../../base/core/errors/has-code.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { CpuLimit } from '../../base/core/model.ts';
import type { ProcessIdentity } from '../../base/system/process-identity.ts';
import type { InstanceRecord } from '../instance-record.ts';
import type { CgroupDriver } from './driver.ts';

/**
 * Applies the recorded CPU limit before a start. A failure only causes a warning, because an instance without
 * a limit is better than none.
 */
export function applyCpuLimit(
  cgroup: CgroupDriver | null,
  { cpuLimit, instanceId }: InstanceRecord,
  warnings: Map<string, string>,
): void {
  if (cpuLimit === null) return;
  const warn = (reason: string): void => {
    warnings.set('cgroup', `the cpu limit is not active: ${reason}`);
  };
  if (cgroup === null) {
    warn('the machine has no writable cpu cgroup controller');
    return;
  }
  try {
    cgroup.setLimit(instanceId, cpuLimit);
    warnings.delete('cgroup');
  } catch (error) {
    warn(errorText(error));
  }
}

/** Moves processes into the group of their instance. Processes that have ended meanwhile are skipped. */
function joinAll(
  cgroup: CgroupDriver,
  instanceId: string,
  processes: readonly { readonly pid: number }[],
): void {
  for (const { pid } of processes) {
    try {
      cgroup.join(instanceId, pid);
    } catch (error) {
      if (!hasCode(error, 'ESRCH')) throw error;
    }
  }
}

/**
 * Changes the limit of a running instance.
 * @returns the limit as the kernel reports it
 * @throws KlusterError cgroup_unavailable
 */
export function changeCpuLimit(
  cgroup: CgroupDriver | null,
  name: string,
  limit: CpuLimit | null,
  members: readonly ProcessIdentity[],
): CpuLimit | null {
  if (cgroup === null) {
    const why = `The machine of ${name} has no cpu cgroup controller that the agent may write`;
    throw new KlusterError('cgroup_unavailable', why);
  }
  const found = cgroup.setLimit(name, limit);
  joinAll(cgroup, name, members);
  return found;
}
