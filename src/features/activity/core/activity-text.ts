import type { ActorJson } from '../../../base/core/api/activity-json.ts';

/** What the command line and the console show in the same way. */

const timeUnits = [
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

/** A duration with at most three digits that matter, such as `0.42 ms` or `12.5 s`. */
export function millisecondsText(milliseconds: number): string {
  const [unit, factor] = timeUnits.find(([, length]) => milliseconds >= length) ?? ['ms', 1];
  const value = milliseconds / factor;
  const digits = value < 10 ? 2 : Number(value < 100);
  return `${String(Number(value.toFixed(digits)))} ${unit}`;
}

export const isIdle = ({ state }: Pick<ActorJson, 'state'>): boolean => state === 'idle';

/**
 * How long somebody has done what matters most: waited, run a statement, had a transaction, or been idle. The clocks of
 * two machines can differ a little, so it is never negative.
 */
export function stateAge(actor: ActorJson, at: string): string | null {
  const running = actor.state === 'active' ? actor.query_start : null;
  const start =
    actor.wait_start ?? running ?? actor.transaction_start ?? actor.query_start ?? actor.backend_start;
  return start === null ? null : millisecondsText(Math.max(0, Date.parse(at) - Date.parse(start)));
}

export const ownerText = ({ role, database }: ActorJson): string =>
  [role, database].filter(Boolean).join('@');

/** Where somebody is, and who it is. */
export const originOf = (actor: ActorJson): readonly string[] =>
  [actor.compute_node, ownerText(actor), actor.application, actor.client].flatMap((part) =>
    part === null || part === '' ? [] : part,
  );
