import type Type from 'typebox';
import { Check } from 'typebox/value';
import { underscoreAddress, type HostPort } from '../../base/core/model.ts';
import type { JobView, StepView } from '../jobs/mission.ts';

/** Values of storage_state and computer_state that consoles compare. */
export type PartState = 'prepare' | 'dispatch' | 'ongoing' | 'done' | 'failed';

/** The state of one part of a job (its shards or its compute nodes), as consoles show it. */
export interface JobPart {
  readonly state: PartState;
  /** A number, while the error_code of a reply is a string. */
  readonly errorCode: number;
  readonly errorInfo: string;
}

const failedStates: ReadonlySet<StepView['state']> = new Set(['failed', 'undoing', 'undone', 'undo_failed']);

/** The combined state of all steps that `belongs` accepts. */
export function jobPart(job: JobView, belongs: (path: string) => boolean): JobPart {
  const steps = job.steps.filter((step) => belongs(step.path));
  const failed = steps.find((step) => step.state === 'failed' || step.state === 'undo_failed');
  const code = job.error?.code ?? 0;
  if (job.status === 'done') return { state: 'done', errorCode: 0, errorInfo: 'OK' };
  if (job.status === 'failed' || steps.some((step) => failedStates.has(step.state))) {
    const reason = failed?.reason ?? job.error?.message ?? 'undone because another part of the job failed';
    return { state: 'failed', errorCode: code, errorInfo: reason };
  }
  return { state: progressState(steps), errorCode: 0, errorInfo: 'OK' };
}

function progressState(steps: readonly StepView[]): PartState {
  if (steps.every((step) => step.state === 'waiting')) return 'prepare';
  return steps.every((step) => step.state === 'done') ? 'done' : 'ongoing';
}

/** The output of a finished step; undefined if there is none that matches the schema. */
export function outputOf<Schema extends Type.TSchema>(
  job: JobView,
  path: string,
  schema: Schema,
): Type.Static<Schema> | undefined {
  const output: unknown = job.steps.find((step) => step.path === path)?.output;
  return Check(schema, output) ? output : undefined;
}

/**
 * Formatted as `ip_port;ip_port;`. The last semicolon is needed, because consoles always cut the last
 * character.
 */
export function hostList(nodes: readonly HostPort[]): string {
  return nodes.map((node) => `${underscoreAddress(node)};`).join('');
}
