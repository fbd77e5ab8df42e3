import Type from 'typebox';
import { definitionLogTable, initialDefinition } from '../catalog/logs/cluster-logs.ts';
import { isCompacted } from '../catalog/logs/compaction.ts';
import { restoreTimeText } from '../../base/core/backups/restore-time.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../base/core/ids.ts';
import { maskedStatement } from '../../base/core/masked-statement.ts';
import { identifier, integer } from '../../base/core/parameters/fields.ts';
import { quoteIdentifier } from '../../base/engines/mysql/session/quote.ts';
import { numberOf, textOf, type SqlRow } from '../../base/engines/sql.ts';
import { defineImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';

const defaultLimit = 100;
/** In characters; a statement can contain a whole program. */
const longestStatement = 2000;

/**
 * The schema in which the statement found or created its object. If the statement names none, this is the first one of
 * the search path.
 */
export function schemaOf(named: string, searchPath: string): string {
  if (named !== '') return named;
  const names = [...searchPath.matchAll(/"((?:[^"]|"")*)"|([^\s,"]+)/g)].map(
    ([, quoted, plain]) => quoted?.replaceAll('""', '"') ?? plain ?? '',
  );
  return names.find((name) => name !== '$user' && !name.startsWith('pg_')) ?? 'public';
}

const definitionOf = (row: SqlRow) => ({
  id: textOf(row, 'id'),
  logged_at: restoreTimeText(numberOf(row, 'at') * 1_000_000),
  database: textOf(row, 'db_name'),
  schema: schemaOf(textOf(row, 'schema_name'), textOf(row, 'search_path')),
  object: textOf(row, 'objname'),
  object_type: textOf(row, 'objtype'),
  change: textOf(row, 'optype'),
  role: textOf(row, 'role_name'),
  statement: maskedStatement(textOf(row, 'sql_src')).slice(0, longestStatement),
});

export const listDefinitions = defineImmediateJob<Services>()({
  jobType: 'list_definitions',
  aliases: [],
  touches: 'named clusters',
  summary: 'List the schema changes of a cluster with their times, newest first',
  paras: Type.Object({
    cluster_id: identifier({
      description: 'The cluster.',
      codes: { missing: 70_516, invalid: 70_516 },
      example: '1',
    }),
    limit: Type.Optional(
      integer({
        description: 'Maximum number of changes. Default: 100.',
        codes: { invalid: 70_516 },
        minimum: 1,
        maximum: 1000,
      }),
    ),
    before: Type.Optional(
      identifier({
        description: 'Only changes with a lower id.',
        codes: { invalid: 70_516 },
        example: '120',
      }),
    ),
  }),
  example: { cluster_id: '1' },
  changes: false,
  async answer(
    { catalog },
    { cluster_id: id, limit = defaultLimit, before = Number.MAX_SAFE_INTEGER },
    signal,
  ) {
    const definitions = await catalog.database.read(async (sql) => {
      const cluster = await catalog.clusters.find(sql, clusterId(id));
      if (cluster === undefined)
        throw new KlusterError('cluster_not_found', `there is no cluster with id ${String(id)}`);
      return sql.rows(
        `SELECT id, UNIX_TIMESTAMP(when_logged) AS at, db_name, schema_name, search_path, objname, objtype, optype, role_name, sql_src
           FROM ${quoteIdentifier(definitionLogTable(cluster.name))}
          WHERE id < ? AND optype <> 'remap_shardid' AND sql_src <> ? AND NOT ${isCompacted} ORDER BY id DESC LIMIT ?`,
        [before, initialDefinition, limit],
        definitionOf,
      );
    }, signal);
    return { definitions };
  },
});
