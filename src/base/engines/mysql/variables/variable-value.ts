import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { parseBoolean } from '../../../core/parameters/boolean.ts';
import { parseDuration, parseSize } from '../../../core/parameters/quantity.ts';

const plainNumber = /^-?\d+(\.\d+)?$/;

/** The server does not tell the unit of a variable, so only those are listed whose unit is known. */
const inSeconds =
  /^(long_query_time|slow_launch_time|.*_seconds|(wait|interactive|connect|lock_wait|innodb_lock_wait|net_read|net_write|replica_net)_timeout|information_schema_stats_expiry)$/i;
const inMilliseconds = /^(max_execution_time|innodb_old_blocks_time|.*_ms)$/i;
/** For these `5m` may mean minutes, while the server's option files read it as 5 × 2^20. */
const ofTime = /time|second|delay|interval|period|expir/i;

/**
 * A value as `SET` takes it. `SET` has neither the suffixes of option files, such as `64M`, nor `true` as a text.
 * `present`: the variable with its present value, which shows its type.
 * @throws KlusterError variable_write
 */
export function variableValue(
  { found: name, value: present }: { readonly found: string; readonly value: string },
  given: string,
): string {
  if (present === 'ON' || present === 'OFF') {
    // Numbers stay: some variables have a third value beside these two.
    const meaning = plainNumber.test(given) ? undefined : parseBoolean(given);
    return meaning === undefined ? given : meaning ? 'ON' : 'OFF';
  }
  if (!plainNumber.test(present) || !/^\s*\d/.test(given) || plainNumber.test(given)) return given;
  const { value, rule } = plainNumber.test(given.trim())
    ? { value: given.trim(), rule: '' }
    : withUnit(name, given);
  if (value !== undefined) return value;
  throw new KlusterError('variable_write', `the value must be ${rule}, got ${given}`);
}

/** The number that a value with a unit stands for; any other value as it is. */
export const withoutUnit = (name: string, given: string): string => withUnit(name, given).value ?? given;

function withUnit(
  name: string,
  given: string,
): { readonly value: string | undefined; readonly rule: string } {
  const ms = parseDuration(given);
  if (inSeconds.test(name)) {
    const value = ms === undefined ? undefined : String(Number(ms) / 1000);
    return { value, rule: 'a number of seconds, or have a unit as in 500ms, 5m or 8h' };
  }
  if (inMilliseconds.test(name))
    return { value: ms?.toString(), rule: 'a number of milliseconds, or have a unit as in 30s or 5m' };
  if (ofTime.test(name))
    return { value: undefined, rule: "a number without a unit; MySQL's manual names its unit" };
  return {
    value: parseSize(given)?.toString(),
    rule: 'a number; a size is in bytes, or has a unit as in 64M or 1G',
  };
}
