import Type from 'typebox';
import Value from 'typebox/value';
import type { ComputeNodeId } from '../../../base/core/ids.ts';
import { isPlainSetting } from '../../../base/core/parameters/secrecy.ts';
import { textOf, type Sql } from '../database/sql.ts';

/** The value is null if it may be a secret. */
const keptVariables = Type.Array(Type.Tuple([Type.String(), Type.Union([Type.String(), Type.Null()])]));
export type KeptVariables = Type.Static<typeof keptVariables>;

export const withoutSecrets = (settings: ReadonlyMap<string, string>): KeptVariables =>
  [...settings].map(([variable, value]) => [variable, isPlainSetting(value, { variable }) ? value : null]);

/** Does nothing for a node that was deleted. */
export async function keepVariables(sql: Sql, id: ComputeNodeId, variables: KeptVariables): Promise<void> {
  await sql.execute(
    'REPLACE INTO kluster_compute_variables (comp_id, variables) SELECT id, ? FROM comp_nodes WHERE id = ?',
    [JSON.stringify(variables), id],
  );
}

export async function readKeptVariables(sql: Sql, id: ComputeNodeId): Promise<KeptVariables | undefined> {
  const [found] = await sql.rows(
    'SELECT CAST(variables AS char) AS variables FROM kluster_compute_variables WHERE comp_id = ?',
    [id],
    (row) => Value.Parse(keptVariables, JSON.parse(textOf(row, 'variables'))),
  );
  return found;
}
