import type { ComputeNode } from '../../support/compute-node.ts';
import { tableCopy } from '../../support/fakes/table-copy.ts';

let scenes = 0;

/** Restores a new schema with these definitions. With `table` it restores only this one, and the target has the schema. */
export async function copyScene(
  node: ComputeNode,
  definitions: readonly string[],
  table: string | null = null,
) {
  const schema = `s${String((scenes += 1))}`;
  const [past, present] = [await node.session('past'), await node.session()];
  await past.query(`CREATE SCHEMA ${schema}`);
  if (table !== null) await present.query(`CREATE SCHEMA ${schema}`);
  for (const session of [past, present]) await session.query(`SET search_path = ${schema}`);
  for (const definition of definitions) await past.query(definition);
  const run = async (...statements: readonly string[]): Promise<void> => {
    for (const statement of statements) await present.query(statement);
  };
  const rows = async (name: string): Promise<string> => {
    const result = await present.query<{ v: string }>(`SELECT x::text AS v FROM ${name} AS x ORDER BY 1`);
    return result.rows.map(({ v }) => v).join('');
  };
  return { restore: await tableCopy(node.address, { schema, table }), run, rows };
}

export const filled = (name: string, clause = ''): string[] => [
  `CREATE TABLE ${name} (id int PRIMARY KEY, v text) ${clause}`,
  `INSERT INTO ${name} VALUES (1, 'a'), (2, 'b')`,
];
export const both = '(1,a)(2,b)';
export const spread = 'WITH (distribute_by = id, partitions = 2)';

/** Its `%I` is the schema of the scene. */
const inSchema = (statement: string): string =>
  `DO $do$ BEGIN EXECUTE format($s$${statement}$s$, current_schema); END $do$`;
export const asRole = (role: string, ...statements: readonly string[]): string[] => [
  inSchema(`GRANT ALL ON SCHEMA %I TO ${role}`),
  `SET ROLE ${role}`,
  ...statements,
  'RESET ROLE',
];
