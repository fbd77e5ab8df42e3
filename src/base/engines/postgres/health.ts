import { numberOf, textOf, type SqlSession } from '../sql.ts';

/** The application_name of the session that an agent keeps while a load balancer asks it. */
export const healthSessionName = 'kluster health';

/**
 * An expression for the state of a compute node: `serving`, `draining`, `drained`, `behind`, `cut_off`, `failed` or
 * `closed` (compute/src/drain.h). Earlier libraries only tell whether they follow the DDL log.
 */
export const healthExpression = `coalesce(current_setting('kluster.health', true),
  (SELECT CASE WHEN following THEN 'serving' ELSE 'behind' END FROM kluster.ddl_position()))`;

export async function readHealth(session: SqlSession): Promise<string> {
  const [row = {}] = await session.rows(`SELECT ${healthExpression} AS health`);
  return textOf(row, 'health');
}

/** Whether a load balancer has asked for the health of the node lately. */
export async function hasLoadBalancer(session: SqlSession): Promise<boolean> {
  const [row = {}] = await session.rows(
    'SELECT count(*)::int AS found FROM pg_stat_activity WHERE application_name = $1',
    [healthSessionName],
  );
  return numberOf(row, 'found') > 0;
}

/**
 * Begins a stage of a drain, which lasts as long as the session. The session of a manager that hangs ends after a minute.
 * @returns false if the library of the node cannot drain
 */
export async function orderDrain(session: SqlSession, stage: 'announce' | 'dismiss'): Promise<boolean> {
  const rows = await session.rows(
    `SELECT set_config('kluster.drain', $1, false) AS stage, set_config('idle_session_timeout', '60s', false) AS timeout
      WHERE current_setting('kluster.drain', true) IS NOT NULL`,
    [stage],
  );
  return rows.length > 0;
}

/** Lets the health check fail for some time, or succeed again. Earlier libraries are left alone. */
export async function tellReachedShards(session: SqlSession, reached: 'all' | 'not_all'): Promise<void> {
  await session.rows(
    `SELECT set_config('kluster.reached_shards', $1, false) WHERE current_setting('kluster.reached_shards', true) IS NOT NULL`,
    [reached],
  );
}
