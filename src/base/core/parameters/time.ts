const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];

const clock = String.raw`(?<hour>\d{1,2}):(?<minute>\d{2})(?::(?<second>\d{2})(?:[.,](?<fraction>\d+))?)?(?:\s*(?<half>[ap]m))?`;
/**
 * Abbreviations other than UTC and GMT are ambiguous: CST is used in China and in America. The console writes `GMT+8` for
 * +08:00, and Go an offset and `UTC`.
 */
const zone = String.raw`(?<zone>Z|UTC|GMT|[+-]00:?00 UTC|[+-]\d{2}(?::?\d{2})?|(?:UTC|GMT)[+-]\d{1,2}(?::?\d{2})?)`;
const weekday = '(?:(?:mon|tue|wed|thu|fri|sat|sun),? )?';
const monthName = `(?<month>${months.join('|')})t?`;

/** Forms with the name of a month come from programs that print local times, so they need a zone. */
const forms = [
  // SQL and ISO 8601
  String.raw`(?<year>\d{4})[-/](?<month>\d{1,2})[-/](?<day>\d{1,2})(?:T|,? )${clock} ?${zone}?`,
  // date(1)
  String.raw`${weekday}${monthName} (?<day>\d{1,2}) ${clock} ${zone} (?<year>\d{4})`,
  // HTTP, mail and the console
  String.raw`${weekday}(?<day>\d{1,2}) ${monthName} (?<year>\d{4}),? ${clock} ${zone}`,
  String.raw`${weekday}${monthName} (?<day>\d{1,2}), (?<year>\d{4}),? ${clock} ${zone}`,
  // The console in Chinese
  String.raw`(?<year>\d{4})年(?<month>\d{1,2})月(?<day>\d{1,2})日 ?${zone} ?${clock}`,
].map((form) => new RegExp(`^${form}$`, 'i'));

export const timeRule =
  'must be a time such as 2026-12-17 12:00:00, in UTC or followed by an offset such as +08:00';

function partsOf(given: string): Readonly<Record<string, string | undefined>> | undefined {
  const text = given.trim().replaceAll(/\s+/g, ' ');
  return forms.map((form) => form.exec(text)?.groups).find((groups) => groups !== undefined);
}

/** Why `parseTime` refuses the text. */
export const brokenTimeRule = (text: string): string =>
  partsOf(text) === undefined
    ? timeRule
    : 'must be a time that exists: there is no such date or time of day, or no such offset';

/** The end of a message about a time in the future, which is often a local time east of Greenwich. */
export function zoneHint(text: string): string {
  if (partsOf(text)?.['zone'] !== undefined) return '';
  const now = new Date().toISOString().slice(0, 19).replace('T', ' ');
  return ` (it was read as UTC, where it is now ${now}; for a local time, add its offset, such as +08:00)`;
}

/** In µs since 1970; without a zone the time is UTC. Undefined for times that do not exist, such as February 30. */
export function parseTime(given: string): number | undefined {
  const parts = partsOf(given);
  if (parts === undefined) return undefined;
  const {
    year,
    month = '',
    day,
    hour,
    minute,
    second = '0',
    fraction = '',
    half,
    zone: offset = 'Z',
  } = parts;
  const monthIndex = /\d/.test(month) ? Number(month) - 1 : months.indexOf(month.toLowerCase());
  const hours = hourOfDay(Number(hour), half);
  const date = new Date(
    Date.UTC(Number(year), monthIndex, Number(day), hours, Number(minute), Number(second)),
  );
  const isDay =
    date.getUTCFullYear() === Number(year) &&
    date.getUTCMonth() === monthIndex &&
    date.getUTCDate() === Number(day);
  if (!isDay || hours > 23 || Number(minute) > 59 || Number(second) > 59) return undefined;
  const ahead = offsetMs(offset);
  if (ahead === undefined) return undefined;
  return (date.getTime() - ahead) * 1000 + Number(fraction.slice(0, 6).padEnd(6, '0'));
}

function hourOfDay(hour: number, half: string | undefined): number {
  if (half === undefined) return hour;
  return hour > 12 ? Number.NaN : (hour % 12) + (half.toLowerCase() === 'pm' ? 12 : 0);
}

/** Undefined beyond 15:59, as in PostgreSQL. */
function offsetMs(zoneText: string): number | undefined {
  const [, sign, hours = '0', minutes = '0'] = /([+-])(\d{1,2})(?::?(\d{2}))?$/.exec(zoneText) ?? [];
  if (Number(hours) > 15 || Number(minutes) > 59) return undefined;
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

const timeOfDay = String.raw`(\d{1,2}):(\d{2})(?::(\d{2}))?`;
const windowPattern = new RegExp(String.raw`^${timeOfDay}\s*[-–]\s*${timeOfDay}(?:\s*UTC)?$`, 'i');

/** Both ends of a daily window such as `1:00 - 2:30`, as `HH:MM:SS`. Their ranges are not checked. */
export function parseWindow(text: string): readonly [string, string] | undefined {
  const parts = windowPattern.exec(text.trim());
  if (parts === null) return undefined;
  const clockAt = (first: number): string =>
    [first, first + 1, first + 2].map((index) => (parts[index] ?? '').padStart(2, '0')).join(':');
  return [clockAt(1), clockAt(4)];
}
