import type { ServerSizes } from '../settings.ts';
import { numberOf, textOf, type SqlSession } from '../sql.ts';
import { alteredSettings } from './settings.ts';

/** The settings that follow from the size of a compute node. */
export async function readPostgresSizes(session: SqlSession): Promise<ServerSizes> {
  const rows = await session.rows(
    `SELECT name, setting::float8 * CASE WHEN unit IS NULL THEN 1 ELSE pg_size_bytes(unit) END AS value
       FROM pg_settings
      WHERE name IN ('max_connections', 'max_prepared_transactions', 'shared_buffers', 'effective_cache_size')`,
  );
  return {
    values: new Map(rows.map((row) => [textOf(row, 'name'), numberOf(row, 'value')])),
    persisted: await alteredSettings(session),
  };
}

/** The higher of max_connections now and after the next start. */
export function highestConnections({ values, persisted }: ServerSizes): number {
  return Math.max(values.get('max_connections') ?? 0, Number(persisted.get('max_connections')) || 0);
}

export async function clientSessions(session: SqlSession): Promise<number> {
  const [row = {}] = await session.rows(
    "SELECT count(*)::int AS found FROM pg_stat_activity WHERE backend_type = 'client backend'",
  );
  return numberOf(row, 'found');
}
