import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import { eachAtOnce } from '../../../base/core/worker-pool.ts';
import { parameterOf } from '../core/section.ts';
import { changeParas, immediateJobs } from './change-paras.ts';
import type { Comparison, Difference } from './comparison.ts';

const atOnce = 8;

/** Previews the job of each change, and reports its refusal at the line of the change. */
export async function tryChanges(comparison: Comparison, differences: readonly Difference[]): Promise<void> {
  const { services, signal, secrets, problems } = comparison;
  // What has been reported would be reported again in other words.
  const reported = problems.violations.map(({ field }) => field);
  const tried = differences.filter(
    ({ change, place, isDependent }) =>
      !isDependent &&
      immediateJobs.every(({ jobType }) => jobType !== change.jobType) &&
      !reported.some((field) => `${field}.`.includes(`: ${place.path}.`)),
  );
  await eachAtOnce(tried, atOnce, async (difference) => {
    const { change } = difference;
    const paras = await changeParas(comparison, change, {
      secrets,
      cluster: () => clusterId(change.clusterId ?? 0),
    });
    await services.jobs.preview({ jobType: change.jobType, paras }).catch((error: unknown) => {
      signal.throwIfAborted();
      if (!(error instanceof KlusterError) || error.kind === 'internal') throw error;
      report(comparison, difference, error);
    });
  });
}

function report({ file, problems }: Comparison, { change, place }: Difference, error: KlusterError): void {
  const section = file.clusters.find(({ name }) => name === change.of)?.section;
  const refusal = `cannot ${change.jobType === 'create_cluster' ? 'create the cluster' : change.title}`;
  if (error.violations.length === 0) problems.add(place, 'not possible', `${refusal}: ${error.message}`);
  for (const violation of error.violations) {
    const key = parameterOf(violation);
    if (section?.value(key) === undefined)
      problems.add(place, 'not possible', `${refusal}: ${key} ${violation.rule}`);
    else section.report(key, violation.value, violation.rule);
  }
}
