import { serverVersionQuery } from '../../../base/engines/mysql/server-version.ts';
import { firstRow, textOf, type Sql } from './sql.ts';

/** The version of MySQL on the metadata server that accepts writes. */
export async function metadataVersion(sql: Sql): Promise<string> {
  const version = await firstRow(sql, serverVersionQuery, [], (row) => textOf(row, 'version'));
  if (version === undefined) throw new TypeError('the metadata server has no version');
  return version;
}
