import Type from 'typebox';
import { PairStatus } from '../../../base/core/pairs/pair-status.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { proxyProtocols, type ProxyProtocol } from '../../../base/core/model.ts';
import { roles, type Role } from '../../../base/core/api/roles.ts';
import { failoverCauses } from '../../../base/core/api/topology-json.ts';
import { metadataKeyword } from '../../../base/core/parameters/fields.ts';
import { clusterInRoute } from '../typed-input.ts';

/**
 * Schemas of the REST interface. Fastify validates requests with them, and the OpenAPI document is created
 * from them.
 */
const isoTime = Type.String({ format: 'date-time' });
export const nullable = <Schema extends Type.TSchema>(schema: Schema): Type.TUnion<[Schema, Type.TNull]> =>
  Type.Union([schema, Type.Null()]);
const anyJson = Type.Unsafe<unknown>({ description: 'any JSON value' });

export const idParams = Type.Object({
  id: Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER, description: 'job id' }),
});

export const jobStatuses = ['not_started', 'ongoing', 'done', 'failed'] as const;

export const jobListQuery = Type.Object({
  limit: Type.Integer({ minimum: 1, maximum: 500, default: 50, description: 'jobs on one page' }),
  before: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: Number.MAX_SAFE_INTEGER,
      description: 'only jobs with lower ids: next_before of the previous page',
    }),
  ),
  status: Type.Optional(
    Type.Unsafe<(typeof jobStatuses)[number]>({ type: 'string', enum: [...jobStatuses] }),
  ),
  job_type: Type.Optional(Type.String({ maxLength: 64 })),
  lock: Type.Optional(
    Type.String({ maxLength: 300, description: 'only jobs that hold or want this lock, e.g. cluster:7' }),
  ),
  cluster: Type.Optional(clusterInRoute('only jobs of this cluster')),
});

export const jobRequest = Type.Object({
  job_type: Type.String({ minLength: 1, maxLength: 64 }),
  paras: Type.Optional(Type.Unsafe<unknown>({ description: 'parameters of the job type' })),
  user_name: Type.Optional(Type.String({ maxLength: 128, description: 'stored with the job' })),
});

export const submitQuery = Type.Object({
  preview: Type.Boolean({
    default: false,
    description: 'only show what the job would do, or all reasons why it is refused; nothing is changed',
  }),
});

const jobError = Type.Object({
  kind: Type.String(),
  code: Type.Integer(),
  message: Type.String(),
  hint: Type.String(),
});

const summaryMembers = {
  job_id: Type.Integer(),
  job_type: Type.String(),
  status: Type.Unsafe<string>({ type: 'string', enum: [...jobStatuses] }),
  phase: Type.Unsafe<string>({ type: 'string', enum: ['queued', 'forward', 'undoing', 'ended'] }),
  user_name: Type.String(),
  submitted_by: Type.String(),
  traceparent: nullable(Type.String()),
  submitted_at: isoTime,
  started_at: nullable(isoTime),
  ended_at: nullable(isoTime),
  progress: Type.Number({ minimum: 0, maximum: 100 }),
  error: nullable(jobError),
};

const step = Type.Object({
  path: Type.String(),
  title: Type.String(),
  state: Type.String(),
  attempt: Type.Integer(),
  started_at: nullable(isoTime),
  ended_at: nullable(isoTime),
  output: anyJson,
  reason: nullable(Type.String()),
  weight: Type.Number(),
  work: nullable(
    Type.Object({
      doing: Type.String(),
      done: Type.Number(),
      total: Type.Number(),
      unit: Type.Optional(Type.Literal('rows')),
    }),
  ),
});

const plan = Type.Unsafe<unknown>({
  type: ['object', 'null'],
  description:
    'the steps in their groups: {kind: "serial" or "parallel", path, title, steps}, {kind: "step", path, title, weight}, {kind: "point_of_no_return"}',
});

const waitingFor = Type.Array(Type.Object({ lock: Type.String(), job_id: Type.Integer() }));

export const preview = Type.Object({
  job_type: Type.String(),
  paras: Type.Object({}, { additionalProperties: true }),
  prepared: anyJson,
  plan,
  notes: Type.Array(Type.String()),
  waiting_for: waitingFor,
  expected_seconds: nullable(Type.Number()),
});

export const job = Type.Object({
  ...summaryMembers,
  paras: Type.Object({}, { additionalProperties: true }),
  prepared: anyJson,
  plan,
  cancel_requested: Type.Boolean(),
  cancellable: Type.Boolean(),
  waiting_for: waitingFor,
  steps: Type.Array(step),
  notes: Type.Array(Type.String()),
  retry_of: nullable(Type.Integer()),
  attachment: nullable(Type.Object({}, { additionalProperties: true })),
});

const clusterName = Type.Object({
  cluster_id: Type.Integer({ description: '-1: the metadata cluster' }),
  name: nullable(Type.String()),
  exists: Type.Boolean(),
});

export const jobList = Type.Object({
  jobs: Type.Array(Type.Object({ ...summaryMembers, clusters: Type.Array(clusterName) })),
  next_before: nullable(Type.Integer()),
});

export const jobLogQuery = Type.Object({
  step: Type.Optional(Type.String({ maxLength: 500, description: 'only lines of the step with this path' })),
});

export const jobLog = Type.Object({
  lines: Type.Array(
    Type.Object({
      at: isoTime,
      step: nullable(Type.String({ description: 'path of the step, or prepare; null: the whole job' })),
      source: Type.String({ description: 'manager, or the machine that was asked to do this' }),
      text: Type.String(),
    }),
  ),
});

export const answer = Type.Object({
  job_type: Type.String(),
  status: Type.Literal('done'),
  attachment: nullable(Type.Object({}, { additionalProperties: true })),
});

const problem = Type.Object({
  type: Type.String(),
  title: Type.String(),
  status: Type.Integer(),
  detail: Type.String(),
  kind: Type.String(),
  code: Type.Integer(),
  violations: Type.Array(
    Type.Object({
      field: Type.String(),
      value: Type.Optional(Type.String()),
      rule: Type.String(),
      code: Type.Integer(),
    }),
  ),
  hint: Type.String(),
  sql: Type.Optional(
    Type.Object({
      sqlstate: Type.String(),
      message: Type.String(),
      detail: nullable(Type.String()),
      hint: nullable(Type.String()),
      position: nullable(Type.Integer()),
    }),
  ),
  instance: Type.String(),
});

/** Error responses that every route can return. */
const problemResponse = {
  description: 'refused or failed',
  content: { 'application/problem+json': { schema: problem } },
};
export const tokenName = Type.String({
  minLength: 1,
  maxLength: 128,
  pattern: String.raw`^[A-Za-z0-9_.@-]+$`,
  description: 'the person or program that uses it; recorded with everything that it does',
});
const tokenRole = Type.Unsafe<Role>({ type: 'string', enum: [...roles] });

export const tokenRequest = Type.Object({
  name: tokenName,
  role: tokenRole,
  days: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: 3650,
      description: 'number of days until it expires; default: never',
      [metadataKeyword]: { unit: 'days' },
    }),
  ),
  clusters: Type.Optional(
    Type.Array(Type.String({ minLength: 1, maxLength: 255 }), {
      minItems: 1,
      maxItems: 1000,
      description:
        'ids, names or unique nick names of the only clusters that it may use; default: all, and the rest of the installation',
    }),
  ),
});

export const token = Type.Object({
  name: Type.String(),
  role: tokenRole,
  created_by: Type.String(),
  created_at: isoTime,
  expires_at: nullable(isoTime),
  clusters: nullable(Type.Array(Type.Integer())),
});

export const newToken = Type.Object({ ...token.properties, token: Type.String() });

export const auditQuery = Type.Object({
  limit: Type.Integer({ minimum: 1, maximum: 1000, default: 50, description: 'entries on one page' }),
  before: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: Number.MAX_SAFE_INTEGER,
      description: 'only older entries than this id',
    }),
  ),
});

export const auditEntry = Type.Object({
  id: Type.Integer(),
  at: isoTime,
  caller: Type.String({ description: 'owner of the token, or system user of the request' }),
  role: tokenRole,
  from: Type.String({ description: 'address of the caller' }),
  user_name: Type.String({ description: 'user name in the request; it is not verified' }),
  action: Type.String({ description: 'a job type, or another action' }),
  paras: Type.Unsafe<JsonObject>({ type: 'object', description: 'without secrets' }),
  job_id: nullable(Type.Integer()),
  error: nullable(Type.Object({ kind: Type.String(), message: Type.String() })),
});

export const auditVerdict = Type.Object({
  rows: Type.Integer({ description: 'number of unchanged entries' }),
  first_wrong: nullable(Type.Integer({ description: 'id of the first changed entry' })),
});

export const errorResponses = { '4xx': problemResponse, '5xx': problemResponse };

const role = Type.Unsafe<string>({ type: 'string', enum: ['source', 'replica'] });
const processMembers = { pid: nullable(Type.Integer()), datadir: nullable(Type.String()) };

export const machine = Type.Object({
  hostaddr: Type.String(),
  roles: Type.Array(Type.Unsafe<string>({ type: 'string', enum: ['storage', 'computer'] })),
  status: Type.Unsafe<string>({ type: 'string', enum: ['online', 'offline'] }),
});

const text = Type.Union([Type.String(), Type.Null()]);
const versionsByEngine = Type.Optional(Type.Record(Type.String(), Type.Array(Type.String())));

export const versions = Type.Object({
  manager: Type.String({ description: 'of the leading manager' }),
  machines: Type.Array(
    Type.Object({
      hostaddr: Type.String(),
      agent: text,
      mysql: text,
      postgres: text,
      extension: text,
      installed: versionsByEngine,
      running: versionsByEngine,
    }),
  ),
});

export const cluster = Type.Object({
  cluster_id: Type.Integer(),
  cluster_name: Type.String(),
  nick_name: Type.String(),
  ha_mode: Type.String(),
  application_user: nullable(Type.String()),
  health: Type.Unsafe<string>({
    type: 'string',
    enum: ['healthy', 'incomplete', 'stopped', 'checking', 'degraded', 'down'],
  }),
  troubles: Type.Array(
    Type.Object({
      health: Type.Unsafe<string>({ type: 'string', enum: ['degraded', 'down'] }),
      where: Type.String({ description: 'a shard, a compute node, the address of a node, or pair' }),
      state: Type.String(),
      reason: Type.String(),
    }),
  ),
  restore_error: Type.Optional(
    Type.String({ description: 'why the newest backup cannot restore the present state' }),
  ),
  pair: Type.Optional(PairStatus),
  shards: Type.Array(
    Type.Object({
      shard_id: Type.Integer(),
      shard_name: Type.String(),
      state: nullable(Type.String()),
      reason: nullable(Type.String()),
      archive: nullable(
        Type.Object({
          stored_until: nullable(Type.String()),
          missing: Type.Integer(),
          error: Type.String(),
        }),
      ),
      nodes: Type.Array(
        Type.Object({
          node_id: Type.Integer(),
          hostaddr: Type.String(),
          port: Type.Integer(),
          role,
          status: Type.String(),
          ...processMembers,
        }),
      ),
    }),
  ),
  comps: Type.Array(
    Type.Object({
      comp_id: Type.Integer(),
      comp_name: Type.String(),
      hostaddr: Type.String(),
      port: Type.Integer(),
      status: Type.String(),
      ...processMembers,
    }),
  ),
  proxies: Type.Array(
    Type.Object({
      kind: Type.String({ description: 'for example proxy or pooler' }),
      protocol: Type.Unsafe<ProxyProtocol>({
        type: 'string',
        enum: [...proxyProtocols],
        description: 'what its clients speak',
      }),
      comp_name: Type.String({ description: 'the compute node that it stands beside' }),
      hostaddr: Type.String(),
      port: Type.Integer({ description: 'with MySQL: for writes; the next port is for reads from replicas' }),
      status: Type.String(),
      ...processMembers,
    }),
  ),
});

export const failover = Type.Object({
  task: Type.String(),
  shard_id: Type.Integer(),
  shard_name: nullable(Type.String()),
  switch_type: Type.Unsafe<string>({ type: 'string', enum: ['auto', 'manual', 'degrade'] }),
  failure: nullable(
    Type.Object({
      cause: Type.Unsafe<string>({ type: 'string', enum: [...failoverCauses] }),
      reason: Type.String(),
      at: Type.String({ format: 'date-time', description: 'an estimate: when the primary stopped working' }),
      detected_at: isoTime,
    }),
  ),
  outage_ms: nullable(Type.Number({ description: 'time without writes; after a failure an estimate' })),
  from: nullable(Type.String()),
  to: nullable(Type.String()),
  steps: Type.Array(Type.Object({ at: Type.String(), step: Type.String(), text: Type.String() })),
});

export const scrapeTargets = Type.Array(
  Type.Object({
    targets: Type.Array(Type.String()),
    labels: Type.Record(Type.String(), Type.String()),
  }),
);

export const managers = Type.Object({
  managers: Type.Array(
    Type.Object({ hostaddr: Type.String(), port: Type.Integer(), role, status: Type.String() }),
  ),
  may_fail: Type.Object({ machines: Type.Integer(), reasons: Type.Array(Type.String()) }),
  metadata: Type.Object({
    mode: Type.String(),
    state: nullable(Type.String()),
    reason: nullable(Type.String()),
    nodes: Type.Array(
      Type.Object({
        hostaddr: Type.String(),
        port: Type.Integer(),
        role,
        status: Type.String(),
        pid: nullable(Type.Integer()),
      }),
    ),
  }),
});

export const status = Type.Object({
  manager: Type.Object({ url: Type.String(), pid: nullable(Type.Integer()), leader: Type.Boolean() }),
  ...managers.properties,
  machines: Type.Array(machine),
  clusters: Type.Array(cluster),
});

export const agentRegistration = Type.Object({
  hostaddr: Type.String({
    minLength: 1,
    maxLength: 255,
    pattern: '^[A-Za-z0-9]([A-Za-z0-9.:-]*[A-Za-z0-9])?$',
    description: 'address at which the manager reaches the agent',
  }),
  port: Type.Integer({ minimum: 1, maximum: 65_535 }),
});
