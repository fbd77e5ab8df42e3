import Type from 'typebox';
import { statementOrders, type StatementOrder } from '../../../base/core/api/statement-query.ts';
import { clusterInRoute } from '../../../control/http/typed-input.ts';
import { nullable } from '../../../control/http/rest/schemas.ts';

const time = Type.String({ format: 'date-time' });
const text = (description?: string) =>
  nullable(Type.String(description === undefined ? {} : { description }));
/** PostgreSQL's texts cannot contain the character 0. */
const sqlText = (description: string, maxLength: number) =>
  Type.String({ minLength: 1, maxLength, pattern: String.raw`^[^\u0000]*$`, description });
const end = (description: string) =>
  Type.Optional(
    Type.String({
      maxLength: 64,
      description: `a time, or a duration before now; ${description}`,
      examples: ['15m', '2026-12-23T14:02:11Z'],
    }),
  );

export const clusterParams = Type.Object({ id: clusterInRoute('the cluster') });
export const statementParams = Type.Object({
  ...clusterParams.properties,
  statement: sqlText('id of the statement', 100),
});
export const sessionParams = Type.Object({
  ...clusterParams.properties,
  session: Type.String({ maxLength: 100, description: 'id of the session, as in the list of sessions' }),
});

export const periodQuery = Type.Object({
  since: end('default: one hour before `until`'),
  until: end('default: now'),
});

export const statementsQuery = Type.Object({
  ...periodQuery.properties,
  sort: Type.Unsafe<StatementOrder>({
    type: 'string',
    enum: [...statementOrders],
    default: 'total',
    description: 'the highest value comes first',
  }),
  limit: Type.Integer({
    minimum: 1,
    maximum: 1000,
    default: 50,
    description: 'maximum number of statements',
  }),
  database: Type.Optional(sqlText('only statements in this database', 63)),
  search: Type.Optional(sqlText('only statements that contain this text', 200)),
});

const activity = {
  values_hidden: Type.Boolean({ description: 'true for viewers: texts that can contain data are null' }),
  missing: Type.Array(Type.String(), {
    description: 'the nodes that are not part of the reply, with the reasons',
  }),
};

const estimated = nullable(Type.Number({ description: 'estimated from a histogram' }));

const statement = Type.Object({
  id: Type.String(),
  database: text(),
  role: text(),
  query: Type.String({ description: 'with $1, $2 … in the place of values' }),
  calls: Type.Integer(),
  errors: Type.Integer(),
  total_ms: Type.Number(),
  share: Type.Number({ description: 'its part of the time of all statements, from 0 to 1' }),
  p50_ms: estimated,
  p99_ms: estimated,
  max_ms: nullable(Type.Number()),
  rows: Type.Integer({ description: 'returned or changed' }),
  shard_rows_read: Type.Integer(),
  shard_rows_estimated: Type.Boolean({ description: 'shard_rows_read is estimated from some of the calls' }),
  round_trips: Type.Integer(),
  reads_too_much: Type.Boolean({ description: 'it reads far more rows on the shards than it returns' }),
  compute_nodes: Type.Array(Type.String()),
  last_error: text('not for viewers'),
});

export const statementList = Type.Object({
  since: time,
  until: time,
  statements: Type.Array(statement),
  complete: Type.Boolean({ description: 'false if there are more statements' }),
  ...activity,
});

export const statementDetail = Type.Object({
  since: time,
  until: time,
  statement,
  plan: nullable(
    Type.Object({
      plan: text('not for viewers'),
      example: text('the text of the call that had this plan; not for viewers'),
      duration_ms: nullable(Type.Number()),
      captured_at: nullable(time),
      compute_node: text(),
    }),
  ),
  ...activity,
});

const sessionId = Type.String({ description: 'number and start of a session; never used for another one' });
const sessionNumber = Type.Integer({ description: 'its number in SQL, on every compute node' });

const actor = {
  id: nullable(sessionId),
  session: nullable(sessionNumber),
  compute_node: text(),
  pid: nullable(Type.Integer()),
  database: text(),
  role: text(),
  application: text(),
  client: text(),
  state: text('as in pg_stat_activity'),
  backend_start: nullable(time),
  transaction_start: nullable(time),
  query_start: nullable(time),
  query: text('the running statement, or else the last one; not for viewers'),
  waits_for: text('such as row lock'),
  wait_place: text('a shard or a compute node'),
  wait_object: text(),
  wait_start: nullable(time),
  blocked_by: Type.Array(Type.Integer(), {
    description: 'numbers of the sessions for which it waits; 0: no session',
  }),
};

export const sessionList = Type.Object({
  at: time,
  sessions: Type.Array(Type.Object({ ...actor, id: sessionId, session: sessionNumber })),
  lock_waits: Type.Array(
    Type.Object({
      depth: Type.Integer(),
      kind: Type.String({ description: 'session, or for example prepared transaction' }),
      detail: text('more about something that is no session'),
      ...actor,
    }),
    { description: 'a tree: each line waits for the nearest line above it that has a lower depth' },
  ),
  ...activity,
});

export const signalledSession = Type.Object({ id: Type.String() });
