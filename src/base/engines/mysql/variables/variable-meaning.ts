import { errorText, KlusterError } from '../../../core/errors/kluster-error.ts';
import { EngineSqlError } from '../../sql-error.ts';
import { textOrNull, type SqlSession } from '../../sql.ts';
import { variableValue } from './variable-value.ts';
import { globalVariable, isNumber, setInSession } from './variables.ts';

/**
 * No session can try a value: ER_SPECIFIC_ACCESS_DENIED_ERROR, ER_GLOBAL_VARIABLE, ER_NO_DEFAULT,
 * ER_INCORRECT_GLOBAL_LOCAL_VAR, ER_VARIABLE_IS_READONLY.
 */
const notForSessions: ReadonlySet<number | undefined> = new Set([1227, 1229, 1230, 1238, 1621]);

/** Of the variables that no session can try, the server rounds these down (manual, "Block Size" of each variable). */
const blockSizes: readonly (readonly [RegExp, bigint])[] = [
  [/^((max_)?binlog_(stmt_)?cache_size|max_binlog_size|max_relay_log_size|key_buffer_size)$/, 4096n],
  [/^((replica_)?max_allowed_packet|net_buffer_length|replica_pending_jobs_size_max)$/, 1024n],
];

function rounded(name: string, value: string): string {
  const [, block] = blockSizes.find(([names]) => names.test(name)) ?? [];
  return block === undefined || !/^\d+$/.test(value) ? value : String((BigInt(value) / block) * block);
}

/** MySQL orders these lists, and no session can show how. */
const globalSets: ReadonlySet<string> = new Set(['log_output', 'replica_type_conversions']);

/** See `ServerSettings.meaning`. */
export async function variableMeaning(session: SqlSession, name: string, given: string): Promise<string> {
  const present = await globalVariable(session, name);
  const value = (await asStored(session, name, given)) ?? rounded(name, variableValue(present, given).trim());
  if (isNumber(value)) {
    const plain = value
      .replace(/^0+(?=\d)/, '')
      .replace(/(\.\d*?)0+$/, '$1')
      .replace(/\.$/, '');
    const isSwitch = present.value === 'ON' || present.value === 'OFF';
    return (isSwitch ? { 0: 'off', 1: 'on' }[plain] : undefined) ?? plain;
  }
  if (isNumber(present.value)) throw new KlusterError('variable_write', 'the value must be a number');
  const words = value.toLowerCase();
  return globalSets.has(name) ? words.split(',').toSorted().join(',') : words;
}

/** Only the server knows how it rounds a number or orders a list. Undefined if the variable is only global. */
async function asStored(session: SqlSession, name: string, given: string): Promise<string | undefined> {
  try {
    await setInSession(session, name, given);
  } catch (error) {
    if (!(error instanceof EngineSqlError) || error.connectionLost) throw error;
    if (notForSessions.has(error.errno)) return undefined;
    throw new KlusterError('variable_write', `MySQL refuses the value: ${errorText(error)}`);
  }
  const [row] = await session.rows(
    'SELECT VARIABLE_VALUE AS value FROM performance_schema.session_variables WHERE VARIABLE_NAME = ?',
    [name],
  );
  return row && (textOrNull(row, 'value') ?? '');
}
