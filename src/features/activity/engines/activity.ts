import { sessionId, type SessionName, type SessionSignal } from '../../../base/core/api/session-id.ts';
import type { StatementOrder } from '../../../base/core/api/statement-query.ts';
import type {
  ActorJson,
  ClusterSessionsJson,
  StatementJson,
  StatementPlanJson,
} from '../../../base/core/api/activity-json.ts';
import { parseTime } from '../../../base/core/parameters/time.ts';
import { numberOf, textOf, textOrNull, type SqlRow, type SqlSession } from '../../../base/engines/sql.ts';

/** Reads statements and sessions of the whole cluster from a compute node, with all values. */

/** With microseconds, which a `Date` would lose. Sessions of Kluster have the zone UTC. */
const isoTime = (text: string): string => text.replace(' ', 'T').replace(/\+00$/, 'Z');

function timeOrNull(row: SqlRow, column: string): string | null {
  const text = textOrNull(row, column);
  return text === null ? null : isoTime(text);
}

const numberOrNull = (row: SqlRow, column: string): number | null =>
  row[column] === null ? null : numberOf(row, column);

/** Of an array of numbers or node names, which need no quotes. */
const elementsOf = (row: SqlRow, column: string): readonly string[] =>
  textOrNull(row, column)?.match(/[^{},]+/g) ?? [];

export interface StatementSelection {
  readonly since: Date;
  readonly until: Date;
  readonly sort: StatementOrder;
  readonly limit: number;
  readonly id?: string | undefined;
  readonly database?: string | undefined;
  readonly search?: string | undefined;
}

const statementsQuery = `
  SELECT * FROM (SELECT *, COALESCE(total_ms / NULLIF(sum(total_ms) OVER (), 0), 0) AS share
                   FROM kluster.statements($1::timestamptz, $2::timestamptz)) AS s
   WHERE ($5::text IS NULL OR id = $5) AND ($6::text IS NULL OR database = $6)
     AND ($7::text IS NULL OR strpos(lower(query), lower($7)) > 0)
   ORDER BY CASE $3::text WHEN 'calls' THEN calls WHEN 'p50' THEN p50_ms WHEN 'p99' THEN p99_ms WHEN 'max' THEN max_ms
                          WHEN 'errors' THEN errors WHEN 'rows' THEN rows WHEN 'rows_read' THEN shard_rows_read
                          WHEN 'round_trips' THEN round_trips END DESC NULLS LAST, total_ms DESC, id
   LIMIT $4`;

export async function readStatements(
  session: SqlSession,
  { since, until, sort, limit, id, database, search }: StatementSelection,
): Promise<readonly StatementJson[]> {
  const filters = [id ?? null, database ?? null, search ?? null];
  const rows = await session.rows(statementsQuery, [
    since.toISOString(),
    until.toISOString(),
    sort,
    limit,
    ...filters,
  ]);
  return rows.map((row) => ({
    id: textOf(row, 'id'),
    database: textOrNull(row, 'database'),
    role: textOrNull(row, 'role'),
    query: textOrNull(row, 'query') ?? '',
    calls: numberOf(row, 'calls'),
    errors: numberOf(row, 'errors'),
    total_ms: numberOf(row, 'total_ms'),
    share: numberOf(row, 'share'),
    p50_ms: numberOrNull(row, 'p50_ms'),
    p99_ms: numberOrNull(row, 'p99_ms'),
    max_ms: numberOrNull(row, 'max_ms'),
    rows: numberOf(row, 'rows'),
    shard_rows_read: numberOf(row, 'shard_rows_read'),
    shard_rows_estimated: row['shard_rows_estimated'] === true,
    round_trips: numberOf(row, 'round_trips'),
    reads_too_much: row['reads_too_much'] === true,
    compute_nodes: elementsOf(row, 'compute_nodes'),
    last_error: textOrNull(row, 'last_error'),
  }));
}

export async function readPlan(session: SqlSession, id: string): Promise<StatementPlanJson | null> {
  const [row] = await session.rows('SELECT * FROM kluster.statement_plan($1)', [id]);
  if (row === undefined) return null;
  return {
    plan: textOrNull(row, 'plan'),
    example: textOrNull(row, 'example'),
    duration_ms: numberOrNull(row, 'duration_ms'),
    captured_at: timeOrNull(row, 'captured_at'),
    compute_node: textOrNull(row, 'compute_node'),
  };
}

function actorOf(row: SqlRow): ActorJson {
  const [session, start] = [numberOrNull(row, 'session'), timeOrNull(row, 'backend_start')];
  const started = parseTime(start ?? '');
  return {
    id: session === null || started === undefined ? null : sessionId({ session, started }),
    session,
    compute_node: textOrNull(row, 'compute_node'),
    pid: numberOrNull(row, 'pid'),
    database: textOrNull(row, 'database'),
    role: textOrNull(row, 'role'),
    application: textOrNull(row, 'application'),
    client: textOrNull(row, 'client'),
    state: textOrNull(row, 'state'),
    backend_start: start,
    transaction_start: timeOrNull(row, 'transaction_start'),
    query_start: timeOrNull(row, 'query_start'),
    query: textOrNull(row, 'query'),
    waits_for: textOrNull(row, 'waits_for'),
    wait_place: textOrNull(row, 'wait_place'),
    wait_object: textOrNull(row, 'wait_object'),
    wait_start: timeOrNull(row, 'wait_start'),
    blocked_by: elementsOf(row, 'blocked_by').map(Number),
  };
}

export type FoundSessions = Pick<ClusterSessionsJson, 'at' | 'sessions' | 'lock_waits'>;

/** All sessions but the asking one, which is on the compute node `node`. */
export async function readSessions(session: SqlSession, node: string): Promise<FoundSessions> {
  const all = await session.rows(
    `SELECT * FROM kluster.sessions WHERE (compute_node, pid) <> ($1, pg_backend_pid())
      ORDER BY CASE state WHEN 'active' THEN query_start END, transaction_start, backend_start`,
    [node],
  );
  const tree = await session.query('SELECT * FROM kluster.lock_waits');
  const [now = {}] = await session.query('SELECT clock_timestamp() AS at');
  return {
    at: isoTime(textOf(now, 'at')),
    sessions: all
      .map(actorOf)
      .flatMap(({ id, session: number, ...rest }) =>
        id === null || number === null ? [] : { id, session: number, ...rest },
      ),
    lock_waits: tree.map((row) => {
      const [depth, kind, actor] = [numberOf(row, 'depth'), textOf(row, 'kind'), actorOf(row)];
      return {
        depth,
        kind,
        detail: textOrNull(row, 'detail'),
        ...actor,
        id: kind === 'session' ? actor.id : null,
      };
    }),
  };
}

const startOf = "timestamptz 'epoch' + ($2::text || ' microseconds')::interval";
const signalQueries: Readonly<Record<SessionSignal, string>> = {
  cancel: `SELECT kluster.cancel_session($1::integer, ${startOf}) AS found`,
  end: `SELECT kluster.end_session($1::integer, ${startOf}) AS found`,
};

/** False if there is no such session. */
export async function signalSession(
  session: SqlSession,
  name: SessionName,
  how: SessionSignal,
): Promise<boolean> {
  const [row] = await session.rows(signalQueries[how], [name.session, String(name.started)]);
  return row?.['found'] === true;
}
