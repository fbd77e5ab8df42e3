import { violationsError, type Violation } from '../../../../base/core/errors/kluster-error.ts';
import { shownValue } from '../../../../base/core/parameters/parse.ts';
import type { TableUse } from '../../../../base/engines/mysql/table-use.ts';
import { anyFence, closedTables } from '../../../../base/engines/mysql/write-fence.ts';
import type { ShardedTable } from '../../../../base/engines/postgres/sharded-tables.ts';
import type { MovingTable } from '../../../../control/catalog/moves/move-plan.ts';
import { tableCode } from '../../../../control/queries/tables/table-list.ts';
import {
  groupsAmong,
  immovable,
  tablesCalled,
  tableText,
} from '../../../../control/queries/tables/tables-to-move.ts';
import type { ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { nearTablesHint, unknownTableRule } from '../../../../control/queries/tables/unknown-table.ts';

const shardCode = 70_027;
/** Each hint compares a name with all tables, and a list can have a thousand wrong names. */
const mostHints = 10;

export const violation = (field: string, value: unknown, rule: string, code = shardCode): Violation => ({
  field: `paras.${field}`,
  value: shownValue(value),
  rule,
  code,
});

const tableViolation = (table: ShardedTable, rule: string): Violation =>
  violation('table_list', tableText(table), rule, tableCode);

interface Named {
  readonly names: readonly string[];
  readonly shard: number;
  /** Also take the tables that foreign keys connect with them. */
  readonly withLinked: boolean;
}

/**
 * The tables with these names.
 * @throws KlusterError invalid_parameters, with each table that cannot leave the shard
 */
export function namedTables(
  { names, shard, withLinked }: Named,
  known: readonly ShardedTable[],
): readonly ShardedTable[] {
  const violations: Violation[] = [];
  const found = names.flatMap((name) => {
    const tables = tablesCalled(name, known);
    if (tables.length === 0) {
      const hint = violations.length < mostHints ? nearTablesHint(name, known) : '';
      violations.push(violation('table_list', name, unknownTableRule(name, known) + hint, tableCode));
    }
    // The partitions on this shard, if the table is partitioned.
    const here = tables.filter((table) => table.shard === shard);
    const mirrored = tables.find((table) => table.shard === 'all');
    if (mirrored !== undefined)
      violations.push(
        violation('table_list', name, `cannot be moved: ${immovable(mirrored) ?? ''}`, tableCode),
      );
    else if (tables.length > 0 && here.length === 0) {
      const places = [...new Set(tables.map((table) => String(table.shard)))].join(', ');
      violations.push(
        violation('table_list', name, `must be on shard ${String(shard)}, but is on ${places}`, tableCode),
      );
    }
    return here;
  });
  for (const [index, table] of found.entries()) {
    const reason = immovable(table);
    if (reason !== null) violations.push(tableViolation(table, `cannot be moved: ${reason}`));
    if (found.indexOf(table) !== index) violations.push(tableViolation(table, 'is named twice'));
  }
  const whole = [...new Set(found.flatMap(groupsAmong(known)))];
  if (!withLinked)
    for (const missing of whole.filter((table) => !found.includes(table)))
      violations.push(
        tableViolation(
          missing,
          'must be in the list, or with_linked be 1, because foreign keys link it to others',
        ),
      );
  const [first, ...rest] = violations;
  if (first !== undefined) throw violationsError([first, ...rest]);
  return whole;
}

/**
 * The tables with their sizes.
 * @throws KlusterError invalid_parameters
 */
export async function movingTables(
  source: ShardNow,
  { chosen, uses }: { readonly chosen: readonly ShardedTable[]; readonly uses: readonly TableUse[] },
  signal: AbortSignal,
): Promise<MovingTable[]> {
  const closed = await source.access.mysql(source.primary, signal, (session) =>
    closedTables(session, anyFence),
  );
  return chosen.map((table) => {
    const { homeDatabase, schema, name, database, table: remote } = table;
    const use = uses.find((one) => one.database === database && one.table === remote);
    if (use === undefined)
      throw violationsError([tableViolation(table, 'has no file of its own at the shard')]);
    // MySQL cannot rename such a table into another database, because it has triggers.
    if (closed.some((one) => one.database === database && one.table === remote))
      throw violationsError([
        tableViolation(table, 'was closed by repartition_tables, and can only be dropped'),
      ]);
    return { homeDatabase, schema, name, database, table: remote, bytes: use.bytes, rows: use.rows };
  });
}
