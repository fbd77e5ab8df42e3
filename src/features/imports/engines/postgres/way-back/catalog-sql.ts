import { isUserRelation } from '../definitions/catalog-query.ts';

/** An expression: the rows of a query as an array of objects. */
export const listOf = (query: string): string =>
  `(SELECT COALESCE(json_agg(item), '[]') FROM (${query}) AS item)`;

/** A condition for a row of pg_class, on either side: whether it belongs to the application. */
export const isOwn = (relation: string): string =>
  `${isUserRelation(relation)} AND ${relation}.relnamespace IS DISTINCT FROM to_regnamespace('kluster')`;

/** An expression: the type on which a domain is built, otherwise the type itself. */
export const baseTypeOf = (type: string): string => `
  (WITH RECURSIVE chain (id, base) AS (
     SELECT oid, typbasetype FROM pg_type WHERE oid = ${type}
      UNION ALL SELECT oid, typbasetype FROM chain JOIN pg_type ON oid = base)
   SELECT id FROM chain WHERE base = 0)`;
