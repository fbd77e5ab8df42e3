/** The values as which shards store NaN and the infinities (compute/src/types/special_value.h). Each function returns PostgreSQL's text, or null. */

const moments: ReadonlyMap<string, string> = new Map([
  ['9999-12-31 23:59:59.999999', 'infinity'],
  ['0000-01-01 00:00:00', '-infinity'],
]);

export const floatSentinels: ReadonlyMap<string, string> = new Map([
  ['1.7976931348621161e+308', 'Infinity'],
  ['-1.7976931348621161e+308', '-Infinity'],
  ['1.7976931348621163e+308', 'NaN'],
]);

export const specialMoment = (stored: string): string | null => moments.get(stored) ?? null;

export const specialFloat = (stored: string): string | null => floatSentinels.get(stored) ?? null;

/** NaN has all digits of its MySQL column. */
export function specialDecimal(stored: string, precision: number): string | null {
  const fills = stored.replace('.', '').length === precision;
  return fills && /^9780970780314150{12,}(?:\.0+)?$/u.test(stored) ? 'NaN' : null;
}
