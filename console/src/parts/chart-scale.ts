import { millisecondsText } from '../../../src/features/activity/core/activity-text.ts';
import type { Unit } from '../data/chart-plans.ts';
import type { Language, Zone } from '../data/settings.tsx';

/** The points of a chart: each stands for a time of the same length. */
export interface TimeAxis {
  /** In ms since 1970. */
  readonly from: number;
  readonly stepMs: number;
  readonly points: number;
}

const hourMs = 3_600_000;
const minuteMs = 60_000;

/** Position in percent of the width. */
export function placeOf(time: number, { from, stepMs, points }: TimeAxis): number {
  return Math.min(100, Math.max(0, ((time - from) / (stepMs * points)) * 100));
}

/** A round number above all values, for the top of a chart. */
export function roundTop(highest: number, unit: Unit): number {
  if (unit === 'percent') return [5, 10, 25, 50].find((top) => top >= highest) ?? 100;
  if (unit === 'bytes' || unit === 'bytes_per_second')
    return 2 ** Math.ceil(Math.log2(Math.max(1024, highest)));
  if (highest <= 1) return 1;
  const power = 10 ** Math.floor(Math.log10(highest));
  return power * ([1, 2, 5, 10].find((digit) => digit * power >= highest) ?? 10);
}

const sizes = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'] as const;

function bytesText(value: number): string {
  const power = Math.min(sizes.length - 1, Math.floor(Math.log2(Math.max(1, value)) / 10));
  const shown = value / 1024 ** power;
  return `${shown.toFixed(shown < 10 && power > 0 ? 1 : 0)} ${sizes[power] ?? ''}`;
}

export function valueText(value: number, unit: Unit, language: Language): string {
  if (unit === 'bytes') return bytesText(value);
  if (unit === 'bytes_per_second') return `${bytesText(value)}/s`;
  if (unit === 'milliseconds') return millisecondsText(value);
  const digits = value < 10 ? 1 : 0;
  const number = new Intl.NumberFormat(language, { maximumFractionDigits: digits }).format(value);
  if (unit === 'seconds') return `${number} s`;
  return unit === 'percent' ? `${number} %` : number;
}

/** Round times for the labels of an axis. */
export function roundTimes(axis: TimeAxis, zone: Zone): readonly number[] {
  const lengthMs = axis.stepMs * axis.points;
  const stepMs = lengthMs <= 1.1 * hourMs ? 15 * minuteMs : lengthMs <= 7 * hourMs ? 2 * hourMs : 6 * hourMs;
  const offsetMs = zone === 'utc' ? 0 : new Date(axis.from).getTimezoneOffset() * minuteMs;
  const first = Math.ceil((axis.from - offsetMs) / stepMs) * stepMs + offsetMs;
  return Array.from({ length: Math.ceil(lengthMs / stepMs) }, (_, index) => first + index * stepMs);
}

export function clockText(time: number, zone: Zone, options: { readonly seconds?: boolean } = {}): string {
  return new Intl.DateTimeFormat('en-GB', {
    hour: '2-digit',
    minute: '2-digit',
    ...(options.seconds === true && { second: '2-digit' }),
    ...(zone === 'utc' && { timeZone: 'UTC' }),
  }).format(time);
}
