import { KlusterError } from '../../core/errors/kluster-error.ts';
import { sleep } from '../../core/timing.ts';
import { numberOf, textOf, type SqlSession } from '../sql.ts';
import { reportProgress } from '../../core/progress.ts';

/** A statement in the DDL log that a compute node cannot apply. The statements after it wait. */
export interface FailingDefinition {
  readonly id: number;
  readonly database: string;
  readonly error: string;
  readonly attempts: number;
}

/** Null if there is none, or if an older extension does not report it. */
export async function readFailingDefinition(session: SqlSession): Promise<FailingDefinition | null> {
  const [known] = await session.rows("SELECT to_regprocedure('kluster.ddl_failure()') IS NOT NULL AS known");
  if (known?.['known'] !== true) return null;
  const [row] = await session.rows(
    'SELECT op_id::float8 AS id, database, error, attempts FROM kluster.ddl_failure()',
  );
  if (row === undefined) return null;
  return {
    id: numberOf(row, 'id'),
    database: textOf(row, 'database'),
    error: textOf(row, 'error'),
    attempts: numberOf(row, 'attempts'),
  };
}

const pollMs = 100;
/** In ms; longer than a DDL statement waits for a lock. */
const standstillMs = 60_000;
/** The first attempts may have failed because of a lock. */
const patientAttempts = 3;

/**
 * Waits until the compute node has applied the DDL log up to an entry and accepts clients. Waits as long as
 * there is progress. `computeNode`: its name in messages.
 *
 * @throws KlusterError definitions_not_applied
 */
export async function awaitDefinitions(
  session: SqlSession,
  computeNode: string,
  upTo: number,
  signal: AbortSignal,
): Promise<void> {
  let last = -1;
  for (let moved = performance.now(); ; await sleep(pollMs, signal)) {
    const [row] =
      await session.rows(`SELECT applied::float8, following, NOT following AND EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'kluster applier'
              AND wait_event_type IS DISTINCT FROM 'Lock') AS is_working FROM kluster.ddl_position()`);
    const applied = row === undefined ? 0 : numberOf(row, 'applied');
    if (applied >= upTo && row?.['following'] === true) return;
    // The position stands still while a snapshot is loaded.
    if (applied !== last || row?.['is_working'] === true) moved = performance.now();
    if (applied !== last) reportProgress(signal);
    last = applied;
    const failing = await readFailingDefinition(session);
    if (failing !== null && failing.attempts >= patientAttempts) {
      throw new KlusterError(
        'definitions_not_applied',
        `${computeNode} cannot apply DDL statement ${String(failing.id)} in database ${failing.database}: ${failing.error}`,
      );
    }
    if (performance.now() - moved > standstillMs) {
      throw new KlusterError(
        'definitions_not_applied',
        `${computeNode} has applied ${String(applied)} of ${String(upTo)} DDL statements, and has made no progress for ${String(standstillMs / 1000)} s`,
      );
    }
  }
}

/** The entry of the snapshot with which the compute node has begun. Not above 0 if it has begun with the log. */
export async function begunSnapshot(session: SqlSession): Promise<number> {
  const [row] = await session.rows("SELECT op_id FROM kluster.ddl_progress WHERE scope = 'snapshot'");
  return row === undefined ? 0 : numberOf(row, 'op_id');
}

/** For a compute node that has no topology yet. */
export async function forbidSnapshots(session: SqlSession): Promise<void> {
  await session.query("INSERT INTO kluster.ddl_progress VALUES ('snapshot', -1) ON CONFLICT DO NOTHING");
}
