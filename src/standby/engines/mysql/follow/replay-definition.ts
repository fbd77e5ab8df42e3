import { isUtf8 } from 'node:buffer';
import { quoteIdentifier, quoteText } from '../../../../engines/mysql/session/quote.ts';
import type { SqlSession } from '../../../../engines/sql.ts';
import type { LoggedDefinition } from '../../../core/follow/logged-definition.ts';
import { withRows } from '../../../core/follow/transaction-reader.ts';

/** In ms. It may rebuild the largest table. */
const timeoutMs = 7 * 86_400_000;

const literal = (value: string | number | bigint): string =>
  typeof value === 'string' ? quoteText(value) : String(value);

/**
 * Executes a DDL statement of another server's log, unless this server has the GTID already. If another session is executing it,
 * the server waits for that one.
 * @param session is of no further use afterwards
 */
export async function replayDefinition(
  session: SqlSession,
  { text: logged, database, settings }: LoggedDefinition,
  gtid: string,
): Promise<void> {
  const [done] = await session.rows('SELECT 1 FROM DUAL WHERE GTID_SUBSET(?, @@GLOBAL.gtid_executed)', [
    gtid,
  ]);
  if (done !== undefined) return;
  const text = logged.toString('latin1').endsWith(withRows) ? logged.subarray(0, -withRows.length) : logged;
  // It may have dropped its own default database before. If the statement needs that one, it fails.
  const [exists] = await session.rows('SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?', [
    database,
  ]);
  if (exists !== undefined) await session.query(`USE ${quoteIdentifier(database)}`);
  // The log does not say whether the statement has passed these checks.
  const lenient = {
    innodb_strict_mode: 0,
    sql_generate_invisible_primary_key: 0,
    lock_wait_timeout: 31_536_000,
  };
  const assignments = Object.entries({ ...lenient, ...settings }).map(
    ([name, value]) => `${name} = ${literal(value)}`,
  );
  await session.query(`SET SESSION ${assignments.join(', ')}`);
  // The driver sends only UTF-8.
  const isSendable = isUtf8(text);
  if (!isSendable) {
    await session.query(
      `SET @text = X'${text.toString('hex')}', collation_connection = ${literal(settings['character_set_client'] ?? 'binary')}`,
    );
    await session.query('PREPARE definition FROM @text');
  }
  await session.query(`SET SESSION gtid_next = ${quoteText(gtid)}`);
  await session.query(isSendable ? text.toString() : 'EXECUTE definition', { timeoutMs });
}
