import type { StepView } from './mission.ts';

/**
 * Progress in percent, 0..99, from the weights of finished steps and the reports of running ones. Undoing
 * reduces it. Only a successful job has 100.
 */
export function progressOf(steps: Iterable<Pick<StepView, 'state' | 'weight' | 'work'>>): number {
  let total = 0;
  let done = 0;
  for (const { state, weight, work } of steps) {
    total += weight;
    if (state === 'done') done += weight;
    else if (work !== undefined && work.total > 0) done += weight * Math.min(1, work.done / work.total);
  }
  return total === 0 ? 0 : Math.min(99, Math.floor((100 * done) / total));
}
