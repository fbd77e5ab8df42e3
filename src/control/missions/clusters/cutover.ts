import { text } from '../../../base/core/parameters/fields.ts';

const time = '([01][0-9]|2[0-3]):[0-5][0-9]';
const code = 70_027;

/** When a job may do the step that applications notice. */
export const cutoverField = (description: string) =>
  text({
    description,
    form: 'word or window',
    maxLength: 11,
    pattern: `^(automatic|manual|${time}-${time})$`,
    patternRule: 'must be automatic, manual, or two times in UTC like 02:00-04:30',
    codes: { missing: code, invalid: code },
    example: 'automatic',
  });

/** When applications may be switched to the other shard. */
export const cutover = cutoverField(
  'When applications are switched to the other shard: automatic (as soon as the copies are complete), manual (after set_cutover), or daily between two times in UTC. Until then the copies get every change, and other jobs of the cluster wait, also its backups.',
);

/** The end of a sentence, for a `cutover` that is not automatic. */
export const cutoverTime = (rule: string): string =>
  rule === 'manual' ? 'when set_cutover says so' : `between ${rule.replace('-', ' and ')} UTC`;

/** @param rule a valid `cutover` */
export function isDue(rule: string, at: Date): boolean {
  if (rule === 'automatic') return true;
  const [from = '', to] = rule.split('-');
  if (to === undefined) return false;
  const now = at.toISOString().slice('2026-12-23T'.length, '2026-12-23T00:00'.length);
  return from < to ? from <= now && now < to : from <= now || now < to;
}
