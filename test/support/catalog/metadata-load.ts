import { pause } from '../../../src/base/core/timing.ts';
import { numberOf, textOf } from '../../../src/base/engines/sql.ts';
import type { CatalogProbe } from './catalog-probe.ts';

/** What managers and agents send to the metadata server during this time: `statements` with their numbers, and new connections. */
export function loadOfManagement(probe: CatalogProbe, milliseconds: number) {
  return probe.onMetadata(async (session) => {
    await session.query('SET SESSION sql_log_off = ON, sql_log_bin = OFF');
    await session.query('TRUNCATE mysql.general_log');
    await session.query("SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON");
    const began = performance.now();
    await pause(milliseconds);
    await session.query('SET GLOBAL general_log = OFF');
    const seconds = (performance.now() - began) / 1000;
    const rows = await session.query(
      `SELECT command_type, LEFT(REGEXP_REPLACE(CONVERT(argument USING utf8mb4), '[[:space:]]+', ' '), 70) AS text, COUNT(*) AS count
         FROM mysql.general_log
        WHERE user_host NOT LIKE '%kluster_compute%' AND command_type IN ('Query', 'Execute', 'Connect')
        GROUP BY 1, 2 ORDER BY 3 DESC`,
    );
    const sum = (isConnect: boolean): number =>
      rows
        .filter((row) => (textOf(row, 'command_type') === 'Connect') === isConnect)
        .reduce((all, row) => all + numberOf(row, 'count'), 0);
    return {
      perSecond: sum(false) / seconds,
      connections: sum(true),
      statements: rows.map((row) => `${textOf(row, 'count')} ${textOf(row, 'text')}`).join('\n'),
    };
  });
}
