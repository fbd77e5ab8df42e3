import { Check } from 'typebox/value';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../base/core/ids.ts';
import { eachAtOnce } from '../../../base/core/worker-pool.ts';
import type { JobPreview } from '../../../control/jobs/directory.ts';
import { changedNodes, resizePrepared } from '../../../control/missions/resize-cluster/prepared.ts';
import { setClusterVariablePrepared } from '../../../control/missions/set-cluster-variable/parameters.ts';
import { parameterOf } from '../core/section.ts';
import { changeParas, immediateJobs } from './change-paras.ts';
import type { Comparison, Difference } from './comparison.ts';

const atOnce = 8;

/** Previews the job of each change, and reports its refusal at the line of the change. */
export async function tryChanges(comparison: Comparison, differences: readonly Difference[]): Promise<void> {
  const { services, signal, secrets, problems, note } = comparison;
  // What has been reported would be reported again in other words.
  const reported = problems.violations.map(({ field }) => field);
  const tried = differences.filter(
    ({ change, place, isDependent }) =>
      !isDependent &&
      immediateJobs.every(({ jobType }) => jobType !== change.jobType) &&
      !reported.some((field) => `${field}.`.includes(`: ${place.path}.`)),
  );
  const notes = new Map<Difference, readonly string[]>();
  await eachAtOnce(tried, atOnce, async (difference) => {
    const { change } = difference;
    try {
      const paras = await changeParas(comparison, change, {
        secrets,
        cluster: () => clusterId(change.clusterId ?? 0),
      });
      const preview = await services.jobs.preview({ jobType: change.jobType, paras });
      notes.set(difference, [
        ...(restarts(preview) ? [`nodes restart to ${change.title}`] : []),
        ...preview.notes,
      ]);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof KlusterError) || error.kind === 'internal') throw error;
      if (error.violations.length === 0 && followsRemoval(differences, difference))
        notes.set(difference, [`only after the removals can a job ${change.title}: ${error.message}`]);
      else report(comparison, difference, error);
    }
  });
  const texts = tried.flatMap((one) => (notes.get(one) ?? []).map((text) => `${one.change.of}: ${text}`));
  for (const text of new Set(texts)) note(text);
}

function restarts({ prepared }: JobPreview): boolean {
  if (Check(setClusterVariablePrepared, prepared)) return prepared.needsRestart;
  return Check(resizePrepared, prepared) && changedNodes(prepared).some((node) => node.restarts);
}

/** These jobs need all nodes. The one that is down may be gone when they run. */
const followsRemoval = (all: readonly Difference[], difference: Difference): boolean =>
  ['set_cluster_variable', 'reset_cluster_variable', 'resize_cluster'].includes(difference.change.jobType) &&
  all
    .slice(0, all.indexOf(difference))
    .some(({ change }) => change.of === difference.change.of && change.jobType.startsWith('delete_'));

function report({ file, problems }: Comparison, { change, place }: Difference, error: KlusterError): void {
  const section = file.clusters.find(({ name }) => name === change.of)?.section;
  const refusal = `cannot ${change.jobType === 'create_cluster' ? 'create the cluster' : change.title}`;
  if (error.violations.length === 0) problems.add(place, 'not possible', `${refusal}: ${error.message}`);
  for (const violation of error.violations) {
    // A resize calls the limit of the compute nodes cpu_cores too.
    const key = parameterOf(violation).replace(/^cpu_cores$/, (name) =>
      change.subject === 'comp_cpu_cores' ? change.subject : name,
    );
    if (section?.value(key) === undefined)
      problems.add(place, 'not possible', `${refusal}: ${key} ${violation.rule}`);
    else section.report(key, violation.value, violation.rule);
  }
}
