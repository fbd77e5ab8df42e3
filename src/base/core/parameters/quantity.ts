/** Sizes and durations with units. They are counted in `bigint`, because variables of MySQL have 64 bits. */

const kibi = 1024n;
const secondMs = 1000n;
const minuteMs = 60n * secondMs;
const hourMs = 60n * minuteMs;
const dayMs = 24n * hourMs;

const amount = String.raw`(\d{1,20})(?:\.(\d{1,9}))?`;

/** Undefined if the product is no whole number. */
function times(whole: string, fraction: string, factor: bigint): bigint | undefined {
  return divided(BigInt(whole + fraction) * factor, 10n ** BigInt(fraction.length));
}

const divided = (value: bigint | undefined, unit: bigint): bigint | undefined =>
  value !== undefined && value % unit === 0n ? value / unit : undefined;

const sizePattern = new RegExp(String.raw`^${amount}\s*(?:([kmgtp])(?:i?b|i)?|b|bytes?)$`, 'i');

/** Bytes of `64M`, `1.5 GiB` or `8kB`. As in MySQL and PostgreSQL, all units are powers of 1024. */
export function parseSize(text: string): bigint | undefined {
  const [, whole, fraction = '', prefix] = sizePattern.exec(text.trim()) ?? [];
  if (whole === undefined) return undefined;
  const power = prefix === undefined ? 0 : 'kmgtp'.indexOf(prefix.toLowerCase()) + 1;
  return times(whole, fraction, kibi ** BigInt(power));
}

/** Months and years have no fixed length. A capital `M` alone may mean months, so it is no unit either. */
const durationUnits: readonly (readonly [RegExp, bigint])[] = [
  [/^(ms|msecs?|milliseconds?)$/i, 1n],
  [/^(s|secs?|seconds?)$/i, secondMs],
  [/^m$/, minuteMs],
  [/^(mins?|minutes?)$/i, minuteMs],
  [/^(h|hrs?|hours?)$/i, hourMs],
  [/^(d|days?)$/i, dayMs],
  [/^(w|weeks?)$/i, 7n * dayMs],
];

/** `1:30` is missing on purpose: it may be hours and minutes, or minutes and seconds. */
const clock = /(?<=^|\s)(\d{1,6}):([0-5]\d):([0-5]\d)$/;
const isoDuration = /^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?)?$/;

function withUnits(text: string): string {
  const iso = /\d/.test(text) ? isoDuration.exec(text) : null;
  if (iso === null) return text.replace(clock, '$1h $2m $3s');
  const [, days = '0', hours = '0', minutes = '0', seconds = '0'] = iso;
  return `${days}d ${hours}h ${minutes}m ${seconds}s`;
}

/** Milliseconds of `90s`, `1h30m`, `2 days`, `1 day 02:00:00` (PostgreSQL) or `PT1H` (ISO 8601). */
export function parseDuration(given: string): bigint | undefined {
  const text = withUnits(given.trim());
  let total = 0n;
  let read = 0;
  for (const [part, whole = '', fraction = '', word = ''] of text.matchAll(
    new RegExp(String.raw`${amount}\s*([a-z]+)\s*`, 'giy'),
  )) {
    const [, factor] = durationUnits.find(([pattern]) => pattern.test(word)) ?? [];
    const value = factor === undefined ? undefined : times(whole, fraction, factor);
    if (value === undefined) return undefined;
    total += value;
    read += part.length;
  }
  return read > 0 && read === text.length ? total : undefined;
}

const parseRate = (text: string): bigint | undefined => parseSize(text.replace(/\/s\s*$/i, ''));

/** The units in which parameters count. */
const units = {
  ms: { parse: parseDuration, factor: 1n, examples: '500ms or 2s' },
  seconds: { parse: parseDuration, factor: secondMs, examples: '90s, 5m or 1h' },
  days: { parse: parseDuration, factor: dayMs, examples: '7d or 2w' },
  MiB: { parse: parseSize, factor: kibi ** 2n, examples: '512M or 2G' },
  GiB: { parse: parseSize, factor: kibi ** 3n, examples: '20G or 1T' },
  'MiB/s': { parse: parseRate, factor: kibi ** 2n, examples: '50M or 1G' },
} as const;

export type Unit = keyof typeof units;

export const isUnit = (word: unknown): word is Unit => typeof word === 'string' && Object.hasOwn(units, word);

/** How many of `unit` a text with its own unit is. Undefined unless this is a whole number: nothing is rounded. */
export function parseQuantity(text: string, unit: Unit): number | undefined {
  const { parse, factor } = units[unit];
  const value = divided(parse(text), factor);
  return value === undefined ? undefined : Number(value);
}

/** For error messages and documents. */
export const unitExamples = (unit: Unit): string => `a unit may follow, as in ${units[unit].examples}`;
