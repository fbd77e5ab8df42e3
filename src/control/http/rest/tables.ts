import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import type { ClusterTablesJson, TableDefinitionJson } from '../../../base/core/api/tables-json.ts';
import { callerGone } from '../caller-gone.ts';
import { hiddenCluster, maySee } from '../cluster-limits.ts';
import type { ServerOptions } from '../options.ts';
import { errorResponses as errors, nullable } from './schemas.ts';
import { clusterInRoute } from '../typed-input.ts';
import { maskedStatement } from '../../../base/core/masked-statement.ts';
import { seesValues } from '../user-values.ts';

const params = Type.Object({ id: clusterInRoute('the cluster') });
const querystring = Type.Object({
  limit: Type.Integer({ minimum: 1, maximum: 10_000, default: 500, description: 'maximum number of tables' }),
});

const accesses = Type.Number({
  description:
    'rows read or written since the start of the server; the difference of two answers is the load',
});
const tableName = Type.String({ description: 'database.schema.name' });

const clusterTables = Type.Object({
  shards: Type.Array(
    Type.Object({
      shard_id: Type.Integer(),
      shard_name: Type.String(),
      tables: Type.Integer(),
      bytes: Type.Number(),
      accesses,
      error: nullable(Type.String({ description: 'why the shard could not be read' })),
    }),
  ),
  tables: Type.Array(
    Type.Object({
      database: Type.String(),
      schema: Type.String(),
      name: Type.String(),
      shard_id: Type.Integer(),
      partition_of: Type.Array(Type.String({ description: 'schema.name of a partitioned table' })),
      bytes: Type.Number(),
      rows: Type.Number({ description: 'estimated' }),
      accesses,
      linked: Type.Array(tableName, { description: 'tables that must be moved together with it' }),
      immovable: nullable(Type.String({ description: 'why it cannot be moved to another shard' })),
    }),
  ),
  complete: Type.Boolean({ description: 'false if there are more tables' }),
});

const sqlName = Type.String({ minLength: 1, maxLength: 63, pattern: String.raw`^[^\u0000]*$` });
const tableQuery = Type.Object({ database: sqlName, schema: sqlName, name: sqlName });

const tableDefinition = Type.Object({
  columns: Type.Array(
    Type.Object({
      name: Type.String(),
      type: Type.String(),
      nullable: Type.Boolean(),
      default: nullable(Type.String()),
    }),
  ),
  indexes: Type.Array(
    Type.Object({
      name: Type.String(),
      kind: Type.Unsafe<string>({ type: 'string', enum: ['primary', 'unique', 'index'] }),
      definition: Type.String(),
      flaw: nullable(Type.String({ description: 'why it does not work, or not fully' })),
    }),
  ),
});

interface TablesRoute {
  readonly Params: Type.Static<typeof params>;
  readonly Querystring: Type.Static<typeof querystring>;
}

/** `/clusters/:id/tables`, `/clusters/:id/table` */
export function addTableRoutes<Services>(
  app: FastifyInstance,
  { topology }: Pick<ServerOptions<Services>, 'topology'>,
): void {
  app.get<TablesRoute>(
    '/clusters/:id/tables',
    {
      config: { clusterTokens: true },
      schema: {
        tags: ['topology'],
        summary: 'The tables of a cluster with their shards, size, rows and accesses, the largest first',
        params,
        querystring,
        response: { 200: clusterTables, ...errors },
      },
    },
    async ({ caller, params: { id }, query: { limit } }, reply): Promise<ClusterTablesJson> => {
      if (!maySee(caller, [id])) throw hiddenCluster(caller, `there is no other cluster ${String(id)}`);
      return topology.tables({ cluster: id, limit }, callerGone(reply));
    },
  );
  app.get<{ Params: TablesRoute['Params']; Querystring: Type.Static<typeof tableQuery> }>(
    '/clusters/:id/table',
    {
      config: { clusterTokens: true },
      schema: {
        tags: ['topology'],
        summary: 'The columns and indexes of a table',
        params,
        querystring: tableQuery,
        response: { 200: tableDefinition, ...errors },
      },
    },
    async ({ caller, params: { id }, query }, reply): Promise<TableDefinitionJson> => {
      if (!maySee(caller, [id])) throw hiddenCluster(caller, `there is no other cluster ${String(id)}`);
      const table = await topology.table({ ...query, cluster: id }, callerGone(reply));
      return seesValues(caller) ? table : withoutConstants(table);
    },
  );
}

const withoutConstants = ({ columns, indexes }: TableDefinitionJson): TableDefinitionJson => ({
  columns: columns.map((one) => ({
    ...one,
    default: one.default === null ? null : maskedStatement(one.default),
  })),
  indexes: indexes.map((one) => ({ ...one, definition: maskedStatement(one.definition) })),
});
