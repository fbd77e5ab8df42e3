import { colonAddress } from '../../../base/core/model.ts';
import { describeLimit } from '../nodes/cpu-limit.ts';
import type { NodeChange, SettingChange } from './prepared.ts';

export const mebibyte = 2 ** 20;

export const inMebibytes = (bytes: number): string => `${String(Math.round(bytes / mebibyte))} MiB`;

export const shownValue = ({ name }: Pick<SettingChange, 'name'>, value: number): string =>
  name.startsWith('max_') ? String(value) : inMebibytes(value);

/** The title of a node's step. Previews consist of these titles. */
export function describeChange(node: NodeChange): string {
  const { settings, cpu, restarts, handsOver } = node;
  const changes = [
    ...settings
      .filter(({ from, to }) => from !== to)
      .map((one) => `${one.name} from ${shownValue(one, one.from)} to ${shownValue(one, one.to)}`),
    ...(cpu === null ? [] : [`processor from ${describeLimit(cpu.before)} to ${describeLimit(cpu.after)}`]),
  ];
  const at = colonAddress(node);
  if (changes.length === 0) return `keep the size of ${at} for its next start`;
  const how = handsOver ? `make a replica the primary, then restart ${at}` : `restart ${at}`;
  return `${restarts ? how : `change ${at} while it runs`}: ${changes.join(', ')}`;
}
