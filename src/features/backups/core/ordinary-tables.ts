import {
  asOrdinary,
  attachedBy,
  changeStatements,
  createTableText,
  parseCreateTable,
} from './dump-statements.ts';

const extension = /^(?:CREATE EXTENSION IF NOT EXISTS|COMMENT ON EXTENSION) kluster /;
/** Makes a compute node distribute the table again, without which it refuses global keys (`compute/src/table/dump.h`). */
const generatedMark = '/* kluster: generated */';
const keywords = /^(ALTER|COMMENT ON) FOREIGN TABLE /;

/**
 * Turns tables on shards into ordinary ones, so that every PostgreSQL can create them. A compute node puts them on
 * a shard of its own cluster.
 * @param generated the partitions of distributed tables, quoted as PostgreSQL quotes them
 */
export const ordinaryTables = (definitions: string, generated: ReadonlySet<string> = new Set()): string =>
  changeStatements(definitions, (statement) => {
    const table = parseCreateTable(statement);
    if (table !== null) return createTableText({ ...asOrdinary(table), shard: null });
    if (generated.has(attachedBy(statement) ?? '')) return `${statement.slice(0, -1)} ${generatedMark};`;
    return extension.test(statement) ? '' : statement.replace(keywords, '$1 TABLE ');
  });
