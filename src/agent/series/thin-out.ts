import type { RecordedGap, RecordedSeries, SeriesRequest } from '../../base/core/agent-protocol.ts';
import { keptMs, recordMs, type Figure } from '../../base/core/figures.ts';
import type { FoundRecords, TickRange } from './ring-file.ts';

type Thinned = Omit<RecordedSeries, 'of'>;
type Figures = Readonly<Record<string, Figure>>;

/** The newest record can be missing, because it is written a moment after its time. */
const unfinishedTicks = 2;
/** If a single record is missing, the agent was busy or restarted. */
const shortestGapTicks = 2;

/** The part of a request that can have records. */
export function recordedPart({ from, stepMs, points }: SeriesRequest, nowMs: number): TickRange {
  const end = from + points * stepMs;
  return {
    first: Math.ceil(Math.max(from, nowMs - keptMs) / recordMs),
    last: Math.floor(Math.min(end - 1, nowMs) / recordMs),
  };
}

/** Five digits are enough for a chart, and make short answers. */
const shortened = (value: number): number => Number(value.toPrecision(5));

/**
 * Combines the records to one value per point. This is the highest value, or the lowest one for figures where
 * low values matter. So short peaks stay visible.
 */
export function thinOut(
  records: FoundRecords,
  request: SeriesRequest,
  { known, nowMs }: { readonly known: Figures; readonly nowMs: number },
): Thinned {
  const { from, stepMs, points } = request;
  const places = records.ticks.map((tick) => Math.floor((tick * recordMs - from) / stepMs));
  const figures = Object.fromEntries(
    wantedFigures(request, known).map((name) => {
      const chosen = Array.from({ length: points }, () => Number.NaN);
      const choose = known[name]?.keeps === 'lowest' ? Math.min : Math.max;
      for (const [index, value] of (records.values.get(name) ?? []).entries()) {
        const place = places[index] ?? 0;
        const before = chosen[place] ?? Number.NaN;
        if (!Number.isNaN(value)) chosen[place] = Number.isNaN(before) ? value : choose(before, value);
      }
      return [name, chosen.map((value) => (Number.isNaN(value) ? null : shortened(value)))];
    }),
  );
  return { figures, gaps: gapsIn(records, request, nowMs) };
}

/** All figures if the request names none. */
export function wantedFigures({ figures }: SeriesRequest, known: Figures): readonly string[] {
  const names = Object.keys(known);
  return figures.length === 0 ? names : names.filter((name) => figures.includes(name));
}

/** The times without figures, with the reasons. */
function gapsIn(
  { ticks, values }: FoundRecords,
  { from, stepMs, points }: SeriesRequest,
  nowMs: number,
): readonly RecordedGap[] {
  const gaps: RecordedGap[] = [];
  const add = (first: number, end: number, reason: RecordedGap['reason']): void => {
    const last = gaps.at(-1);
    if (last?.reason === reason && last.to === first * recordMs) {
      gaps[gaps.length - 1] = { ...last, to: end * recordMs };
    } else gaps.push({ from: first * recordMs, to: end * recordMs, reason });
  };
  let next = from / recordMs;
  const skipTo = (tick: number): void => {
    if (tick - next >= shortestGapTicks) add(next, tick, 'not_recorded');
  };
  const up = values.get('up');
  for (const [index, tick] of ticks.entries()) {
    skipTo(tick);
    if (up?.[index] === 0) add(tick, tick + 1, 'down');
    next = tick + 1;
  }
  const end = from + points * stepMs;
  skipTo(Math.min(end / recordMs, Math.floor(nowMs / recordMs) - unfinishedTicks + 1));
  return gaps;
}
