import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import type { AlarmJson, AlarmListJson } from '../../../base/core/api/alarm-json.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { audited } from '../audited.ts';
import { callerGone } from '../caller-gone.ts';
import { maySee } from '../cluster-limits.ts';
import { requireLeader } from '../leadership.ts';
import type { AlarmDirectory, ServerOptions } from '../options.ts';
import { requireRole } from '../roles.ts';
import { errorResponses as errors, nullable } from './schemas.ts';

const tags = ['alarms'];
const config = { clusterTokens: true } as const;
const alarmId = Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER });
const params = Type.Object({ id: alarmId });

const querystring = Type.Object({
  lasting: Type.Optional(
    Type.Boolean({ description: 'true: only alarms whose problem lasts; false: only the others' }),
  ),
  limit: Type.Integer({ minimum: 1, maximum: 500, default: 100 }),
  before: Type.Optional(alarmId),
});

const alarm = Type.Object({
  alarm_id: Type.Integer(),
  type: Type.String(),
  level: Type.Unsafe<string>({ type: 'string', enum: ['FATAL', 'ERROR', 'WARNING'] }),
  state: Type.Unsafe<string>({ type: 'string', enum: ['open', 'handled', 'ended'] }),
  cluster_id: nullable(Type.Integer()),
  shard_id: nullable(Type.Integer()),
  job_id: nullable(Type.Integer()),
  address: nullable(Type.String()),
  message: Type.String(),
  opened_at: Type.String({ format: 'date-time' }),
  handled_by: nullable(Type.String()),
  closed_at: nullable(Type.String({ format: 'date-time' })),
});

const alarmList = Type.Object({ alarms: Type.Array(alarm), next_before: nullable(Type.Integer()) });

/** `/alarms`: list them, and mark them as handled. */
export function addAlarmRoutes<Services>(
  app: FastifyInstance,
  { audit, leadership }: Pick<ServerOptions<Services>, 'audit' | 'leadership'>,
  alarms: AlarmDirectory,
): void {
  app.get<{ Querystring: Type.Static<typeof querystring> }>(
    '/alarms',
    {
      config,
      schema: { tags, summary: 'Alarms, newest first', querystring, response: { 200: alarmList, ...errors } },
    },
    async ({ caller: { clusters }, query }, reply): Promise<AlarmListJson> => {
      const found = await alarms.list({ ...query, clusters }, callerGone(reply));
      return { alarms: found, next_before: found.at(query.limit - 1)?.alarm_id ?? null };
    },
  );
  app.post<{ Params: Type.Static<typeof params> }>(
    '/alarms/:id/handle',
    {
      config,
      schema: {
        tags,
        summary: 'Mark an alarm as handled. It is not opened again while the same problem lasts',
        params,
        response: { 200: alarm, ...errors },
      },
    },
    (request): Promise<AlarmJson> => {
      const {
        caller,
        params: { id },
      } = request;
      const action = 'mark an alarm as handled';
      return audited({ request, audit }, { action, paras: { alarm_id: id } }, async () => {
        requireRole(request, 'operator', action);
        requireLeader(leadership, action);
        const found = await alarms.find(id);
        if (found === undefined || !maySee(caller, [found.cluster_id]))
          throw new KlusterError('no_such_resource', `There is no alarm ${String(id)}`);
        await alarms.markHandled(id, caller.name);
        return (await alarms.find(id)) ?? found;
      });
    },
  );
}
