import { gauge, type Metric } from '../../../core/metrics.ts';
import { textOf, textOrNull, type SqlRow } from '../../sql.ts';

export const settingsStatement = `
  SELECT name, setting, unit, vartype FROM pg_settings WHERE vartype IN ('bool', 'integer', 'real')`;

const kibibyte = 1024;
const byteUnits: Readonly<Record<string, number>> = {
  B: 1,
  kB: kibibyte,
  MB: kibibyte ** 2,
  GB: kibibyte ** 3,
  TB: kibibyte ** 4,
};
const secondUnits: Readonly<Record<string, number>> = { ms: 0.001, s: 1, min: 60, h: 3600, d: 86_400 };

interface Unit {
  readonly name: 'bytes' | 'seconds';
  readonly factor: number;
}

/** Units such as "8kB" mean that the setting counts blocks. Null: a number without unit. */
function unitOf(text: string | null): Unit | null {
  const [, count = '', name = ''] = /^(\d*)([a-zA-Z]+)$/.exec(text ?? '') ?? [];
  const times = count === '' ? 1 : Number(count);
  const [bytes, seconds] = [byteUnits[name], secondUnits[name]];
  if (bytes !== undefined) return { name: 'bytes', factor: times * bytes };
  return seconds === undefined ? null : { name: 'seconds', factor: times * seconds };
}

/** The settings of pg_settings in bytes and seconds, with the names of postgres_exporter. */
export function settingMetrics(rows: readonly SqlRow[]): readonly Metric[] {
  return rows.map((row) => {
    const setting = textOf(row, 'name');
    const name = `pg_settings_${setting.replaceAll(/[^a-zA-Z0-9_]/g, '_')}`;
    const text = textOf(row, 'setting');
    if (textOf(row, 'vartype') === 'bool') return gauge(name, `Setting ${setting}`, Number(text === 'on'));
    const unit = unitOf(textOrNull(row, 'unit'));
    if (unit === null) return gauge(name, `Setting ${setting}`, Number(text));
    // -1 has a special meaning, such as "off", with any unit.
    const value = text === '-1' ? -1 : Number(text) * unit.factor;
    return gauge(`${name}_${unit.name}`, `Setting ${setting} in ${unit.name}`, value);
  });
}
