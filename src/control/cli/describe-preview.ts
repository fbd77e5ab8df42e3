import type { PlanJson, PreviewJson } from '../../base/core/api/rest-types.ts';
import { printable } from '../../base/core/printable.ts';

/** The steps of a planned job as an indented list. */
export function describePreview(preview: PreviewJson): string {
  const { job_type: jobType, plan, notes, waiting_for: waitingFor, expected_seconds: seconds } = preview;
  const duration = seconds === null ? '' : `, about ${seconds.toFixed(1)} s`;
  return [
    `${jobType} is possible${duration}; nothing was changed`,
    ...waitingFor.map(({ lock, job_id: job }) => `it would wait for job ${String(job)}, which holds ${lock}`),
    ...notes.map((note) => `note: ${note}`),
    ...(plan === null ? [] : planLines(plan, 0)),
  ]
    .map(printable)
    .join('\n');
}

function planLines(plan: PlanJson, depth: number): readonly string[] {
  const indent = '  '.repeat(depth);
  switch (plan.kind) {
    case 'step':
      return [`${indent}- ${plan.title}`];
    case 'point_of_no_return':
      return [`${indent}- after this point, an error no longer undoes the job`];
    case 'serial':
    case 'parallel': {
      const together = plan.kind === 'parallel' && plan.steps.length > 1 ? ' (at the same time)' : '';
      const lines = plan.steps.flatMap((member) => planLines(member, depth + 1));
      return [`${indent}${plan.title}${together}`, ...lines];
    }
  }
}
