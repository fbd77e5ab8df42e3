import { errorText, KlusterError } from '../../core/errors/kluster-error.ts';
import { parseBoolean } from '../../core/parameters/boolean.ts';
import { parseDuration, parseSize } from '../../core/parameters/quantity.ts';
import { EngineSqlError } from '../sql-error.ts';
import { textOf, textOrNull, type SqlRow, type SqlSession } from '../sql.ts';
import { nameLists, namesOf } from './settings.ts';

const refused = (rule: string): KlusterError => new KlusterError('variable_write', rule);

/** See `ServerSettings.meaning`. ALTER SYSTEM stores a value as it is written. */
export async function settingMeaning(session: SqlSession, name: string, value: string): Promise<string> {
  const [row] = await session.rows(
    `SELECT vartype, unit, min_val, max_val, context, array_to_string(enumvals, ', ') AS words
       FROM pg_settings WHERE lower(name) = lower($1)`,
    [name],
  );
  if (row === undefined) throw refused('the server has no setting of this name');
  if (textOf(row, 'context') === 'internal') throw refused('the setting is fixed in the server');
  const type = textOf(row, 'vartype');
  if (type === 'bool') return wordOf(value, 'on, off');
  if (type === 'enum') return wordOf(value, textOf(row, 'words'));
  if (type !== 'string') return String(numberIn(value, row));
  if (nameLists.has(name)) return JSON.stringify(namesOf(value));
  if (['user', 'superuser'].includes(textOf(row, 'context'))) await tryValue(session, name, value);
  return value;
}

function wordOf(value: string, words: string): string {
  const [word, known] = [value.toLowerCase(), words.toLowerCase().split(', ')];
  // The server lists neither the other words for on and off, nor `debug` for `debug2`.
  const meant =
    word === 'debug' ? 'debug2' : { true: 'on', false: 'off', undefined: word }[`${parseBoolean(word)}`];
  if (known.includes(meant)) return meant;
  throw refused(`the value must be one of ${words}`);
}

/** In the unit of the setting. */
function numberIn(value: string, row: SqlRow): number {
  const unit = textOrNull(row, 'unit');
  const plain = value.trim() === '' ? Number.NaN : Number(value);
  const number = Number.isNaN(plain) && unit !== null ? inUnit(value, unit) : plain;
  const [least, most] = [textOf(row, 'min_val'), textOf(row, 'max_val')];
  if (number >= Number(least) && number <= Number(most)) return number;
  throw refused(
    `the value must be a number from ${least} to ${most}${unit === null ? '' : `, in units of ${unit}`}`,
  );
}

function inUnit(value: string, unit: string): number {
  const one = /^\d/.test(unit) ? unit : `1${unit}`;
  if (unit.endsWith('B')) return Number(parseSize(value)) / Number(parseSize(one));
  const [, amount, word = ''] = /^\s*([\d.]+)\s*(us|ms|s|min|h|d)\s*$/.exec(value) ?? [];
  return (
    (Number(amount) * (word === 'us' ? 0.001 : Number(parseDuration(`1${word}`)))) /
    Number(parseDuration(one))
  );
}

/** It holds until the end of this statement. */
async function tryValue(session: SqlSession, name: string, value: string): Promise<void> {
  await session.rows('SELECT set_config($1, $2, true)', [name, value]).catch((error: unknown) => {
    if (!(error instanceof EngineSqlError) || error.connectionLost) throw error;
    // Other errors say that no session can set it.
    if (error.sqlState === '22023') throw refused(`PostgreSQL refuses the value: ${errorText(error)}`);
  });
}
