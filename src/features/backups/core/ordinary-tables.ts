import { asOrdinary, changeStatements, createTableText, parseCreateTable } from './dump-statements.ts';

const extension = /^(?:CREATE EXTENSION IF NOT EXISTS|COMMENT ON EXTENSION) kluster /;
const keywords = /^(ALTER|COMMENT ON) FOREIGN TABLE /;

/**
 * Turns tables on shards into ordinary ones, so that every PostgreSQL can create them. A compute node puts them on
 * a shard of its own cluster.
 */
export const ordinaryTables = (definitions: string): string =>
  changeStatements(definitions, (statement) => {
    const table = parseCreateTable(statement);
    if (table !== null) return createTableText({ ...asOrdinary(table), shard: null });
    return extension.test(statement) ? '' : statement.replace(keywords, '$1 TABLE ');
  });
