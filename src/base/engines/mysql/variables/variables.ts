import { KlusterError } from '../../../core/errors/kluster-error.ts';
import type { FormerValue, SettingChange } from '../../settings.ts';
import { EngineSqlError } from '../../sql-error.ts';
import { numberOf, textOf, textOrNull, type SqlSession } from '../../sql.ts';
import { quoteIdentifier } from '../session/quote.ts';
import { variableValue } from './variable-value.ts';

const wholeNumber = /^-?\d{1,20}$/;
const decimalNumber = /^-?\d{1,20}\.\d{1,10}$/;

/**
 * Sets a global variable now and for later starts. Throws `variable_write` if it does not exist, and
 * EngineSqlError if the server refuses the value.
 */
export async function persistVariable(
  session: SqlSession,
  name: string,
  change: SettingChange,
): Promise<void> {
  await setVariable(session, 'PERSIST', name, change);
}

/**
 * Like `persistVariable`, but a variable that needs a restart is set for the next start. Returns whether a
 * restart is needed.
 */
export async function persistWhenever(
  session: SqlSession,
  name: string,
  change: SettingChange,
): Promise<'in_force' | 'at_next_start'> {
  try {
    await setVariable(session, 'PERSIST', name, change);
    return 'in_force';
  } catch (error) {
    if (!isReadOnlyVariable(error)) throw error;
  }
  await setVariable(session, 'PERSIST_ONLY', name, change);
  return 'at_next_start';
}

/** ER_INCORRECT_GLOBAL_LOCAL_VAR: the variable cannot change while the server runs. */
const isReadOnlyVariable = (error: unknown): boolean =>
  error instanceof EngineSqlError && error.errno === 1238;

/** Whether a change of the variable needs a restart. */
export async function needsRestart(session: SqlSession, name: string): Promise<boolean> {
  return (await refusalOf(session, (await globalVariable(session, name)).found)) !== null;
}

/** The server's error if the variable is read-only. Tries to set it to its current value, which changes nothing. */
async function refusalOf(session: SqlSession, name: string): Promise<EngineSqlError | null> {
  const quoted = componentName(name);
  try {
    await session.query(`SET GLOBAL ${quoted} = @@GLOBAL.${quoted}`);
    return null;
  } catch (error) {
    if (!(error instanceof EngineSqlError) || error.connectionLost) throw error;
    // Another error, for example about the value, shows that the variable can be set.
    return isReadOnlyVariable(error) ? error : null;
  }
}

/** Values for later starts, by name. */
export async function persistedVariables(session: SqlSession): Promise<ReadonlyMap<string, string>> {
  const rows = await session.rows(
    'SELECT VARIABLE_NAME AS name, VARIABLE_VALUE AS value FROM performance_schema.persisted_variables',
  );
  return new Map(rows.map((row) => [textOf(row, 'name').toLowerCase(), textOrNull(row, 'value') ?? '']));
}

/** Later starts use the default of the server again. */
async function unpersistVariable(session: SqlSession, name: string): Promise<void> {
  await session.query(`RESET PERSIST IF EXISTS ${componentName(name)}`);
}

/** @throws KlusterError variable_write when there is none of this name */
export async function globalVariable(
  session: SqlSession,
  name: string,
): Promise<{ readonly found: string; readonly value: string }> {
  const [row] = await session.rows(
    'SELECT VARIABLE_NAME AS name, VARIABLE_VALUE AS value FROM performance_schema.global_variables WHERE VARIABLE_NAME = ?',
    [name],
  );
  if (row === undefined)
    throw new KlusterError('variable_write', 'the server has no global variable of this name');
  return { found: textOrNull(row, 'name') ?? name, value: textOrNull(row, 'value') ?? '' };
}

async function setVariable(
  session: SqlSession,
  scope: 'PERSIST' | 'PERSIST_ONLY' | 'GLOBAL' | 'SESSION',
  name: string,
  { value: given, valueType }: SettingChange,
): Promise<void> {
  const present = await globalVariable(session, name);
  // MySQL 8.4 accepts SET PERSIST of a read-only variable with a parameter, and fails to set it at each start.
  const refusal = scope === 'PERSIST' ? await refusalOf(session, present.found) : null;
  if (refusal !== null) throw refusal;
  const value = variableValue(present, given);
  const numeric =
    valueType === 'number' || ((valueType === undefined || value !== given) && isNumber(present.value));
  await session.execute(`SET ${scope} ${componentName(present.found)} = ${placeholder(value, numeric)}`, [
    value,
  ]);
}

/** Sets the value for later starts only; null removes it. */
export async function persistForNextStart(
  session: SqlSession,
  name: string,
  value: string | null,
): Promise<void> {
  if (value === null) await unpersistVariable(session, name);
  else await setVariable(session, 'PERSIST_ONLY', name, { value, valueType: undefined });
}

export async function setUntilRestart(session: SqlSession, name: string, value: number): Promise<void> {
  await setVariable(session, 'GLOBAL', name, { value: String(value), valueType: 'number' });
}

/** Undoes `persistWhenever`; `before` has the former values. */
export async function restoreVariable(session: SqlSession, name: string, before: FormerValue): Promise<void> {
  if (before.persisted !== null) {
    await persistWhenever(session, name, { value: before.persisted, valueType: undefined });
    return;
  }
  await unpersistVariable(session, name);
  try {
    await setVariable(session, 'GLOBAL', name, { value: before.value, valueType: undefined });
  } catch (error) {
    if (!isReadOnlyVariable(error)) throw error;
  }
}

/** Removes the value for later starts. `isAtOnce`: a variable that needs no restart gets the default of MySQL now. */
export async function resetVariable(
  session: SqlSession,
  name: string,
  { isAtOnce }: { readonly isAtOnce: boolean },
): Promise<void> {
  await unpersistVariable(session, name);
  if (isAtOnce && !(await needsRestart(session, name)))
    await session.query(`SET GLOBAL ${componentName(name)} = DEFAULT`);
}

/** Gives the variable this value in the session only. It begins with the global one, because some values change only a part. */
export async function setInSession(session: SqlSession, name: string, value: string): Promise<void> {
  await session.query(`SET SESSION ${componentName(name)} = DEFAULT`);
  await setVariable(session, 'SESSION', name, { value, valueType: undefined });
}

export function isNumber(text: string): boolean {
  return wholeNumber.test(text) || decimalNumber.test(text);
}

/** Parameters are sent as text, but numeric variables need a number. */
function placeholder(value: string, numeric: boolean): string {
  if (!numeric) return '?';
  // A parameter that is cast to UNSIGNED directly is cut at 2^63 - 1.
  if (wholeNumber.test(value))
    return `CAST(CAST(? AS DECIMAL(20)) AS ${value.startsWith('-') ? 'SIGNED' : 'UNSIGNED'})`;
  return decimalNumber.test(value) ? 'CAST(? AS DECIMAL(30, 10))' : '?';
}

/** Variables of components and named key caches have two parts, e.g. `validate_password.length`. */
function componentName(name: string): string {
  return name.split('.').map(quoteIdentifier).join('.');
}

/** Raises a numeric global variable to at least this value, now and for later starts. */
export async function raiseVariable(session: SqlSession, name: string, least: number): Promise<void> {
  const quoted = quoteIdentifier(name);
  const [row] = await session.query(`SELECT @@GLOBAL.${quoted} AS value`);
  if (row === undefined || numberOf(row, 'value') >= least) return;
  await session.query(`SET PERSIST ${quoted} = ${String(Math.ceil(least))}`);
}
