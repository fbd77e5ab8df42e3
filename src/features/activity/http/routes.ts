import type { FastifyInstance, FastifyRequest } from 'fastify';
import type Type from 'typebox';
import { parseSessionId, sessionSignals } from '../../../base/core/api/session-id.ts';
import type {
  ActorJson,
  ClusterSessionsJson,
  SignalledSessionJson,
  StatementDetailJson,
  StatementJson,
  StatementListJson,
} from '../../../base/core/api/activity-json.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { maskedStatement } from '../../../base/core/masked-statement.ts';
import { shownValue } from '../../../base/core/parameters/parse.ts';
import type { ClusterActivity } from '../queries/cluster-activity.ts';
import { audited } from '../../../control/http/audited.ts';
import { callerGone } from '../../../control/http/caller-gone.ts';
import { hiddenCluster, maySee } from '../../../control/http/cluster-limits.ts';
import { requireLeader } from '../../../control/http/leadership.ts';
import type { ServerOptions } from '../../../control/http/options.ts';
import { requireRole } from '../../../control/http/roles.ts';
import { seesValues } from '../../../control/http/user-values.ts';
import * as schemas from './schemas.ts';
import { periodOf } from '../../../control/http/rest/moment.ts';
import { errorResponses as errors } from '../../../control/http/rest/schemas.ts';

const tags = ['activity'];
const config = { clusterTokens: true } as const;

interface Route<Params extends Type.TSchema, Query extends Type.TSchema = Type.TUnknown> {
  readonly Params: Type.Static<Params>;
  readonly Querystring: Type.Static<Query>;
}

/** What a caller may see of the texts of applications. */
interface Sight {
  readonly isHidden: boolean;
  /** For a text that can contain values. */
  readonly shown: (text: string | null) => string | null;
}

/** Also operators get no passwords from the API. */
const withoutPasswords = (text: string): string => (/password/i.test(text) ? maskedStatement(text) : text);

/** @throws KlusterError cluster_not_found for a token of other clusters */
function sightOf({ caller }: FastifyRequest, cluster: number): Sight {
  if (!maySee(caller, [cluster])) throw hiddenCluster(caller, `there is no other cluster ${String(cluster)}`);
  const isHidden = !seesValues(caller);
  return { isHidden, shown: (text) => (isHidden || text === null ? null : withoutPasswords(text)) };
}

const shownStatement = (statement: StatementJson, { shown }: Sight): StatementJson => ({
  ...statement,
  last_error: shown(statement.last_error),
});

/** Applications make the keys of advisory locks from their data. */
const shownActor = <Actor extends ActorJson>(actor: Actor, { shown }: Sight): Actor => ({
  ...actor,
  query: shown(actor.query),
  wait_object: actor.waits_for === 'advisory lock' ? shown(actor.wait_object) : actor.wait_object,
});

const periodJson = ({ since, until }: { readonly since: Date; readonly until: Date }) => ({
  since: since.toISOString(),
  until: until.toISOString(),
});

function addStatementRoutes(app: FastifyInstance, activity: ClusterActivity): void {
  app.get<Route<typeof schemas.clusterParams, typeof schemas.statementsQuery>>(
    '/clusters/:id/statements',
    {
      config,
      schema: {
        tags,
        summary: 'Statistics of the statements on all compute nodes of a cluster, the most expensive first',
        params: schemas.clusterParams,
        querystring: schemas.statementsQuery,
        response: { 200: schemas.statementList, ...errors },
      },
    },
    async (request, reply): Promise<StatementListJson> => {
      const { sort, limit, database, search } = request.query;
      const [sight, period] = [sightOf(request, request.params.id), periodOf(request.query)];
      const selection = { ...period, sort, limit: limit + 1, database, search };
      const { found, missing } = await activity.statements(request.params.id, selection, callerGone(reply));
      return {
        ...periodJson(period),
        statements: found.slice(0, limit).map((statement) => shownStatement(statement, sight)),
        complete: found.length <= limit,
        values_hidden: sight.isHidden,
        missing,
      };
    },
  );
  app.get<Route<typeof schemas.statementParams, typeof schemas.periodQuery>>(
    '/clusters/:id/statements/:statement',
    {
      config,
      schema: {
        tags,
        summary: 'Statistics of one statement, with a plan',
        params: schemas.statementParams,
        querystring: schemas.periodQuery,
        response: { 200: schemas.statementDetail, ...errors },
      },
    },
    async (request, reply): Promise<StatementDetailJson> => {
      const { id: cluster, statement: id } = request.params;
      const [sight, period] = [sightOf(request, cluster), periodOf(request.query)];
      const { found, missing } = await activity.statement(cluster, { id, ...period }, callerGone(reply));
      const { statement, plan } = found;
      return {
        ...periodJson(period),
        statement: shownStatement(statement, sight),
        plan: plan && { ...plan, plan: sight.shown(plan.plan), example: sight.shown(plan.example) },
        values_hidden: sight.isHidden,
        missing,
      };
    },
  );
}

type Server<Services> = Pick<ServerOptions<Services>, 'audit' | 'leadership'> & {
  readonly activity: ClusterActivity;
};

const signalTexts = {
  cancel: { action: 'cancel a statement', summary: 'Cancel the running statement of a session' },
  end: { action: 'end a session', summary: 'End a session, and roll its transaction back' },
} as const;

function addSignalRoutes<Services>(
  app: FastifyInstance,
  { activity, audit, leadership }: Server<Services>,
): void {
  for (const how of sessionSignals) {
    const { action, summary } = signalTexts[how];
    app.post<Route<typeof schemas.sessionParams>>(
      `/clusters/:id/sessions/:session/${how}`,
      {
        config,
        schema: {
          tags,
          summary,
          params: schemas.sessionParams,
          response: { 200: schemas.signalledSession, ...errors },
        },
      },
      (request, reply): Promise<SignalledSessionJson> => {
        const { id: cluster, session: id } = request.params;
        return audited(
          { request, audit },
          { action, paras: { cluster_id: cluster, session: id } },
          async () => {
            requireRole(request, 'operator', action);
            requireLeader(leadership, action);
            sightOf(request, cluster);
            const name = parseSessionId(id);
            if (name === undefined) {
              throw new KlusterError(
                'bad_request',
                `session must be an id from the list of sessions, such as 4711-hq3k0c9x2b, got ${shownValue(id)}`,
              );
            }
            await activity.signal(cluster, { ...name, how }, callerGone(reply));
            return { id };
          },
        );
      },
    );
  }
}

/** `/clusters/:id/statements`, `/clusters/:id/sessions`: what is slow, and who waits. */
export function addActivityRoutes<Services>(app: FastifyInstance, server: Server<Services>): void {
  const { activity } = server;
  addStatementRoutes(app, activity);
  app.get<Route<typeof schemas.clusterParams>>(
    '/clusters/:id/sessions',
    {
      config,
      schema: {
        tags,
        summary: 'The sessions on all compute nodes of a cluster, and who waits for whom',
        params: schemas.clusterParams,
        response: { 200: schemas.sessionList, ...errors },
      },
    },
    async (request, reply): Promise<ClusterSessionsJson> => {
      const sight = sightOf(request, request.params.id);
      const { found, missing } = await activity.sessions(request.params.id, callerGone(reply));
      return {
        at: found.at,
        sessions: found.sessions.map((session) => shownActor(session, sight)),
        lock_waits: found.lock_waits.map((line) => shownActor(line, sight)),
        values_hidden: sight.isHidden,
        missing,
      };
    },
  );
  addSignalRoutes(app, server);
}
