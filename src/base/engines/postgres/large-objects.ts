import { numberOf, textOf, type SqlSession } from '../sql.ts';

// Reads large objects with the functions that every PostgreSQL and every compute node has.

const pieceBytes = String(1024 * 1024);

/** A statement may read all objects. */
export const readingObjects = { timeoutMs: 3_600_000 } as const;

export interface LargeObject {
  readonly id: number;
  /** Statements that give a new object its comment, owner and privileges. The owner becomes the grantor. */
  readonly description: string;
  /** Changes with the contents. */
  readonly stamp: string;
}

/** An expression. lo_get() cannot return more than 1 GB at once. */
export const objectDigest = (id: string): string => `
  (WITH RECURSIVE piece (start, digest, bytes) AS (
     SELECT 0::int8, '', ${pieceBytes}
     UNION ALL SELECT start + bytes, md5(digest || md5(data)), length(data)
       FROM piece, lo_get(${id}, start, bytes) AS data WHERE bytes = ${pieceBytes})
   SELECT digest FROM piece ORDER BY start DESC LIMIT 1)`;

const description = `concat(
  'COMMENT ON LARGE OBJECT ' || object.oid || ' IS ' || quote_literal(description) || ';',
  format('ALTER LARGE OBJECT %s OWNER TO %s;', object.oid, lomowner::regrole),
  CASE WHEN lomacl IS NOT NULL THEN format('REVOKE ALL ON LARGE OBJECT %s FROM %s;', object.oid, lomowner::regrole) END,
  (SELECT string_agg(format('GRANT %s ON LARGE OBJECT %s TO %s%s;', privilege_type, object.oid,
            coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'), CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END), '')
     FROM aclexplode(nullif(lomacl, '{}'))))`;

/** `from`: rows of pg_largeobject_metadata. `stamp`: an expression for such a row, whose name is `object`. */
export async function listObjects(
  session: SqlSession,
  { from = 'pg_largeobject_metadata', stamp = "''" } = {},
): Promise<readonly LargeObject[]> {
  const rows = await session.query(
    `SELECT object.oid::int8 AS id, ${description} AS description, concat(${stamp}) AS stamp
       FROM (SELECT oid, lomowner, lomacl FROM ${from}) AS object
       LEFT JOIN pg_description ON classoid = 'pg_largeobject'::regclass AND objoid = object.oid ORDER BY 1`,
    readingObjects,
  );
  return rows.map((row) => ({
    id: numberOf(row, 'id'),
    description: textOf(row, 'description'),
    stamp: textOf(row, 'stamp'),
  }));
}

export async function haveSameContents(one: SqlSession, other: SqlSession, id: number): Promise<boolean> {
  const digestIn = async (session: SqlSession): Promise<string> => {
    const [row = {}] = await session.rows(
      `SELECT ${objectDigest('$1::oid')} AS digest`,
      [id],
      readingObjects,
    );
    return textOf(row, 'digest');
  };
  return (await digestIn(one)) === (await digestIn(other));
}

/** Statements that create the object with its contents. If others may change it, the session needs a snapshot. */
export async function* objectStatements(session: SqlSession, id: number): AsyncGenerator<string> {
  for (let start = 0; ; start += Number(pieceBytes)) {
    const [row = {}] = await session.rows(`SELECT encode(lo_get($1, $2, ${pieceBytes}), 'hex') AS digits`, [
      id,
      start,
    ]);
    const digits = textOf(row, 'digits');
    const bytes = `pg_catalog.decode('${digits}', 'hex')`;
    yield start === 0
      ? `SELECT pg_catalog.lo_from_bytea(${String(id)}, ${bytes});\n`
      : `SELECT pg_catalog.lo_put(${String(id)}, ${String(start)}, ${bytes});\n`;
    if (digits.length < 2 * Number(pieceBytes)) return;
  }
}
