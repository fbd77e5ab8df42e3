import type { JobJson } from '../../src/base/core/api/rest-types.ts';

interface Phase {
  readonly name: string;
  /** Matches the paths of its steps. */
  readonly steps: RegExp;
}

const createPhases: readonly Phase[] = [
  { name: 'register', steps: /\/register$/ },
  { name: 'storage nodes started', steps: /\/nodes\/node_\d+$/ },
  { name: 'compute node started', steps: /\/computers\/comp_\d+$/ },
  { name: 'replication', steps: /\/replicate$/ },
  { name: 'proof of replication', steps: /\/prove$/ },
  { name: 'record', steps: /\/record$/ },
  { name: 'connect', steps: /\/connect\/comp_\d+$/ },
  { name: 'activate', steps: /\/activate$/ },
];

const deletePhases: readonly Phase[] = [
  { name: 'nodes removed', steps: /\/instances\// },
  { name: 'catalog', steps: /\/forget$/ },
];

export type PhaseTimes = ReadonlyMap<string, number>;

/**
 * Duration of each phase of an ended job in ms, from the first start of its steps to their last end. Phases
 * can overlap, so their sum is not the duration of the job.
 */
export function phaseTimes(job: JobJson): PhaseTimes {
  const phases = job.job_type === 'create_cluster' ? createPhases : deletePhases;
  const firstStart = Math.min(...job.steps.map((step) => time(step.started_at)));
  return new Map([
    ['prepare', firstStart - time(job.submitted_at)],
    ...phases.map((phase) => [phase.name, spanOf(job, phase)] as const),
  ]);
}

function spanOf(job: JobJson, phase: Phase): number {
  const steps = job.steps.filter(({ path }) => phase.steps.test(path));
  if (steps.length === 0) throw new Error(`${job.job_type} has no steps of the phase "${phase.name}"`);
  const start = Math.min(...steps.map((step) => time(step.started_at)));
  const end = Math.max(...steps.map((step) => time(step.ended_at)));
  return end - start;
}

function time(at: string | null): number {
  if (at === null) throw new Error('a job that has ended has a step or state without a time');
  return Date.parse(at);
}
