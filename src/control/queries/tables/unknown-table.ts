import { parseTables } from '../../../base/core/parameters/table-name.ts';
import { nearNames } from '../../../base/core/near-names.ts';
import { nameParts, quotedName } from '../../../base/core/parameters/sql-name.ts';
import type { ShardedTable } from '../../../base/engines/postgres/sharded-tables.ts';

/** Why the text names none of the tables: because of its form, or of the part that does not exist. */
export function unknownTableRule(text: string, known: readonly ShardedTable[]): string {
  const parts = nameParts(text) ?? [];
  const named = parseTables(text, 'table');
  const [database, schema] = parts.length === 3 ? parts : [named?.database, named?.schema];
  if (database === undefined || typeof schema !== 'string')
    return 'must have the form db.schema.table, with double quotes around a part that contains a dot or a comma';
  const rule = 'must be a table on a shard, but';
  const there = known.filter((table) => table.homeDatabase === database);
  if (there.length === 0) return `${rule} no database ${quotedName([database])} has tables on shards`;
  if (!there.some((table) => table.schema === schema || table.database === schema))
    return `${rule} no schema ${quotedName([database, schema])} has tables on shards`;
  return `${rule} its schema has none with this name (case matters, and views are not on shards)`;
}

/** The end of a message with the tables that may be meant; empty if there are none. */
export function nearTablesHint(text: string, known: readonly ShardedTable[]): string {
  const parts = nameParts(text) ?? text.replaceAll('"', '').split('.');
  const tables = known.flatMap(({ homeDatabase, schema, name, partitionOf }) => [
    { name, text: quotedName([homeDatabase, schema, name]) },
    ...partitionOf.map((parent) => ({
      name: parent.slice(parent.indexOf('.') + 1),
      text: `${homeDatabase}.${parent}`,
    })),
  ]);
  // In whole names, the common database and schema would make all short names look alike.
  const [nearest] = nearNames(parts.at(-1) ?? '', [...new Set(tables.map(({ name }) => name))]);
  const namesakes = [...new Set(tables.filter(({ name }) => name === nearest).map((table) => table.text))];
  const near = nearNames(quotedName(parts), namesakes);
  const meant = near.length > 0 ? near : namesakes.slice(0, 3);
  return meant.length === 0 ? '' : `; similar: ${meant.join(', ')}`;
}
