import Type from 'typebox';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { kindOf } from '../../../../../base/changes/rows/column-text.ts';
import type { StoredType } from '../../../../../base/changes/rows/stored-value.ts';
import { listOf } from './catalog-sql.ts';
import { typedRows } from '../definitions/catalog-query.ts';

const Found = Type.Object({
  id: Type.Integer(),
  name: Type.String(),
  delimiter: Type.String(),
  form: Type.String(),
  /** The base type, the element, or the fields. */
  parts: Type.Array(Type.Object({ number: Type.Integer(), id: Type.Integer() })),
});

const selectParts = `
  SELECT 0 AS number, typbasetype::bigint AS id WHERE typtype = 'd'
   UNION ALL SELECT 0, typelem::bigint WHERE typinput = 'array_in'::regproc
   UNION ALL SELECT attnum, atttypid::bigint FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped`;

const selectTypes = `
  WITH RECURSIVE used (id) AS (
    SELECT unnest($1::bigint[])
     UNION SELECT part.id FROM used JOIN pg_type ON oid = used.id::oid, LATERAL (${selectParts}) AS part)
  SELECT id, format_type(oid, NULL) AS name, typdelim AS delimiter, typtype AS form, ${listOf(`${selectParts} ORDER BY 1`)} AS parts
    FROM used JOIN pg_type ON oid = id::oid`;

/** @returns how shards store the values of one of these types, by its OID on the compute node */
export async function readStoredTypes(
  cluster: SqlSession,
  ids: readonly number[],
): Promise<(id: number) => StoredType> {
  const found = await typedRows(cluster, Found, selectTypes, [`{${[...new Set(ids)].join(',')}}`]);
  const types = new Map(found.map((type) => [type.id, type]));
  const storedType = (id: number): StoredType => {
    const type = types.get(id);
    if (type === undefined) return 'plain';
    if (type.form === 'c')
      return { fields: type.parts.map((part) => ({ number: part.number, type: storedType(part.id) })) };
    const [part] = type.parts;
    if (part === undefined) return kindOf(type.name);
    return type.form === 'd'
      ? storedType(part.id)
      : { element: storedType(part.id), delimiter: type.delimiter };
  };
  return storedType;
}
