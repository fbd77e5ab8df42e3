import type { FailoverJson } from '../../../src/base/client/index.ts';

/** A line of the replay. */
export interface Moment {
  /** In ms since the failure, or since the first step if there was none. */
  readonly ms: number;
  /** A step, or before, failure or detected. */
  readonly kind: string;
  readonly text: string;
}

/** In ms since 1970. Computed from the text, because dates do not store microseconds. */
const exactTime = (at: string): number =>
  Date.parse(at) + Number(`0.${/\.\d{3}(\d{1,3})/.exec(at)?.[1] ?? '0'}`);

export const beganAt = ({ failure, steps }: FailoverJson): string | undefined => failure?.at ?? steps[0]?.at;

export const hasFailed = ({ steps }: FailoverJson): boolean => steps.at(-1)?.step === 'Fail';

/** The share of a replay that shows the shard before anything happens. */
const leadIn = 0.15;

/** What happened, from a moment at which the primary still worked, if that is known. */
export function momentsOf(failover: FailoverJson): readonly Moment[] {
  const { failure, steps, switch_type: type } = failover;
  const zero = exactTime(beganAt(failover) ?? '');
  const done = steps.map(({ at, step, text }) => ({ ms: exactTime(at) - zero, kind: step, text }));
  const before = { ms: -Math.max(50, (done.at(-1)?.ms ?? 0) * leadIn), kind: 'before', text: '' };
  if (failure === null) return type === 'manual' ? [before, ...done] : done;
  const detected = { ms: exactTime(failure.detected_at) - zero, kind: 'detected', text: failure.reason };
  return [before, { ms: 0, kind: 'failure', text: '' }, detected, ...done];
}
