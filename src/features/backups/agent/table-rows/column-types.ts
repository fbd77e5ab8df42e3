/** Restored tables take domains, row types and inherited columns from the target instead of the dump. */
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';

/** The type of each column, with the types that its domains, arrays, ranges and rows consist of. The fields of a row are loaded by position. */
const selectTypes = `
  WITH RECURSIVE part (name, path, field, type, modifier) AS (
    SELECT format('%s.%I', attrelid::regclass, attname), '{}'::int[], '' COLLATE "C", atttypid, atttypmod
      FROM json_array_elements_text($1::json) AS given JOIN pg_attribute ON attrelid = to_regclass(given)
     WHERE attnum > 0 AND NOT attisdropped
    UNION ALL
    SELECT name, path || place, inside.field, inside.type, inside.modifier
      FROM part JOIN pg_type ON pg_type.oid = type CROSS JOIN LATERAL (
        SELECT 0, '', typbasetype, typtypmod WHERE typtype = 'd'
        UNION ALL SELECT 0, '', typelem, modifier WHERE typelem <> 0
        UNION ALL SELECT 0, '', rngsubtype, -1 FROM pg_range WHERE type IN (rngtypid, rngmultitypid)
        UNION ALL SELECT attnum, format('%I ', attname), atttypid, atttypmod
                    FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped) AS inside (place, field, type, modifier))
  SELECT name, string_agg(field || format_type(type, modifier), ', ' ORDER BY path) AS types
    FROM part GROUP BY name ORDER BY name COLLATE "C"`;

async function typesOf(session: SqlSession, tables: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const rows = await session.rows(selectTypes, [JSON.stringify(tables)]);
  return new Map(rows.map((row) => [textOf(row, 'name'), textOf(row, 'types')]));
}

/** Returns a complaint for each column that has got another type. A wider one is harmless, so the tables are restored all the same. */
export async function changedTypes(
  from: SqlSession,
  to: SqlSession,
  tables: readonly string[],
): Promise<readonly string[]> {
  const [former, present] = [await typesOf(from, tables), await typesOf(to, tables)];
  return [...present].flatMap(([column, types]) => {
    const before = former.get(column) ?? types;
    return before === types
      ? []
      : [`the values of ${column} may have changed: its type was ${before}, and is ${types}`];
  });
}
