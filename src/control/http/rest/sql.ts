import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { maskedStatement } from '../../../base/core/masked-statement.ts';
import type { StatementResultJson } from '../../../base/core/api/sql-json.ts';
import { shownParas } from '../../jobs/secrets.ts';
import { audited } from '../audited.ts';
import { callerGone } from '../caller-gone.ts';
import { hiddenCluster, maySee } from '../cluster-limits.ts';
import { requireLeader } from '../leadership.ts';
import type { ServerOptions } from '../options.ts';
import { requireRole } from '../roles.ts';
import type { SqlConsole } from '../../queries/sql/sql-console.ts';
import { errorResponses as errors, nullable } from './schemas.ts';
import { clusterInRoute } from '../typed-input.ts';

const tags = ['sql'];
const clusterParams = Type.Object({ id: clusterInRoute('the cluster') });
const transactionId = Type.String({ format: 'uuid' });

const statementRequest = Type.Object({
  statement: Type.String({ minLength: 1, maxLength: 100_000, description: 'one SQL statement' }),
  database: Type.Optional(Type.String({ minLength: 1, maxLength: 63, description: 'default: postgres' })),
  limit: Type.Optional(
    Type.Integer({ minimum: 1, maximum: 10_000, description: 'maximum number of rows; default: 1000' }),
  ),
  write: Type.Optional(
    Type.Boolean({
      description:
        'true: starts a transaction that may change data. It stays open, and is rolled back after 60 seconds without a ' +
        'statement. Default: false',
    }),
  ),
  transaction: Type.Optional(transactionId),
});

const statementResult = Type.Object({
  columns: Type.Array(Type.Object({ name: Type.String(), numeric: Type.Boolean() })),
  rows: Type.Array(Type.Array(nullable(Type.String()))),
  complete: Type.Boolean({ description: 'false if there are more rows' }),
  command: Type.String(),
  row_count: nullable(Type.Integer()),
  notices: Type.Array(Type.String()),
  milliseconds: Type.Integer(),
  transaction: nullable(Type.Object({ id: Type.String(), ends_at: Type.String({ format: 'date-time' }) })),
});

interface StatementRoute {
  Params: Type.Static<typeof clusterParams>;
  Body: Type.Static<typeof statementRequest>;
}
interface EndRoute {
  Params: { readonly transaction: string };
}

/** `/clusters/:id/sql`, `/transactions`: statements of people, for operators. */
export function addSqlRoutes<Services>(
  app: FastifyInstance,
  {
    server,
    console,
  }: { readonly server: ServerOptions<Services>; readonly console: Pick<SqlConsole, 'run' | 'end'> },
): void {
  const { audit, leadership } = server;
  const config = { clusterTokens: true } as const;
  const check = (request: FastifyRequest): void => {
    requireRole(request, 'operator', 'run SQL statements');
    requireLeader(leadership, 'run SQL statements');
  };
  app.post<StatementRoute>(
    '/clusters/:id/sql',
    {
      config,
      schema: {
        tags,
        summary: "Run an SQL statement on a compute node, with the account of the cluster's applications",
        params: clusterParams,
        body: statementRequest,
        response: { 200: statementResult, ...errors },
      },
    },
    async (request, reply): Promise<StatementResultJson> => {
      const { body, params } = request;
      const paras = {
        ...shownParas(statementRequest, body),
        cluster_id: params.id,
        statement: maskedStatement(body.statement),
      };
      return audited({ request, audit }, { action: 'run an SQL statement', paras }, async () => {
        check(request);
        if (!maySee(request.caller, [params.id]))
          throw hiddenCluster(request.caller, `there is no other cluster ${String(params.id)}`);
        const statement = { ...body, cluster: params.id, caller: request.caller.name };
        return console.run(statement, callerGone(reply));
      });
    },
  );
  for (const how of ['commit', 'rollback'] as const) {
    app.post<EndRoute>(
      `/transactions/:transaction/${how}`,
      {
        config,
        schema: {
          tags,
          summary: how === 'commit' ? 'Commit an open transaction' : 'Roll an open transaction back',
          params: Type.Object({ transaction: transactionId }),
          response: { 200: Type.Object({ ended: Type.String() }), ...errors },
        },
      },
      async (request) => {
        const { transaction } = request.params;
        await audited(
          { request, audit },
          { action: `${how} a transaction`, paras: { transaction } },
          async () => {
            check(request);
            await console.end(transaction, how, request.caller.name);
          },
        );
        return { ended: transaction };
      },
    );
  }
}
