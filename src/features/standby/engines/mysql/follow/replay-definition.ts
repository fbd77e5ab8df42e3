import { isUtf8 } from 'node:buffer';
import { quoteIdentifier, quoteText } from '../../../../../base/engines/mysql/session/quote.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import type { LoggedDefinition } from '../../../core/follow/logged-definition.ts';
import { withRows } from '../../../core/follow/transaction-reader.ts';

/** In ms. It may rebuild the largest table. */
const timeoutMs = 7 * 86_400_000;

const literal = (value: string | number | bigint): string =>
  typeof value === 'string' ? quoteText(value) : String(value);

/** ER_BAD_DB_ERROR */
const noDatabase = 1049;

/** The log has the settings of the first group only if they differ from these values, and the others never. */
const usualSettings = {
  auto_increment_increment: 1,
  auto_increment_offset: 1,
  lc_time_names: 0,
  time_zone: '+00:00',
  sql_require_primary_key: 0,

  innodb_strict_mode: 0,
  sql_generate_invisible_primary_key: 0,
  lock_wait_timeout: 31_536_000,
  // Otherwise the driver would convert the text to the character set of the statement once more.
  session_track_system_variables: '',
};

/**
 * Executes a DDL statement of another server's log. The server skips it if it has the GTID already.
 * @param session only for such statements, and of no use after an error
 */
export async function replayDefinition(
  session: SqlSession,
  { text: logged, database, settings }: LoggedDefinition,
  gtid: string,
): Promise<void> {
  const text = logged.toString('latin1').endsWith(withRows) ? logged.subarray(0, -withRows.length) : logged;
  if (database !== '')
    await session.query(`USE ${quoteIdentifier(database)}`).catch((error: unknown) => {
      // It may have been dropped by another session, or by this statement. A statement that needs it fails.
      if (!(error instanceof EngineSqlError && error.errno === noDatabase)) throw error;
    });
  // The driver also looks for `character_set_client =` in the text, and would convert because of it. The quotes hide it.
  const assignments = Object.entries({ ...usualSettings, ...settings }).map(
    ([name, value]) => `${quoteIdentifier(name)} = ${literal(value)}`,
  );
  await session.query(`SET SESSION ${assignments.join(', ')}`);
  // The driver sends only UTF-8.
  const isSendable = isUtf8(text);
  if (!isSendable) {
    const characterSet = literal(settings['character_set_client'] ?? 'binary');
    await session.query(`SET @text = X'${text.toString('hex')}', collation_connection = ${characterSet}`);
    await session.query('PREPARE definition FROM @text');
  }
  await session.query(`SET SESSION gtid_next = ${quoteText(gtid)}`);
  await session.query(isSendable ? text.toString() : 'EXECUTE definition', { timeoutMs });
  await session.query("SET SESSION gtid_next = 'AUTOMATIC', character_set_client = utf8mb4");
}
