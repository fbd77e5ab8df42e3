import { nameParts } from '../../../base/core/parameters/sql-name.ts';
import type { TableUse } from '../../../base/engines/mysql/table-use.ts';
import type { ShardedTable } from '../../../base/engines/postgres/sharded-tables.ts';
import { unitsOf } from './moving-units.ts';

/** Tables that move together. */
export interface Candidate {
  readonly tables: readonly ShardedTable[];
  /** As written by consoles: `db.db_$$_schema.table`, separated by commas. */
  readonly text: string;
  readonly use: TableUse;
}

interface Candidates {
  /** The criterion for the order. */
  readonly measure: 'size' | 'accesses' | 'last change';
  readonly candidates: readonly Candidate[];
  readonly leftOut: readonly { readonly text: string; readonly reason: string }[];
}

/** Why the table cannot be moved to another shard; null if it can. */
export function immovable({ shard, managed }: ShardedTable): string | null {
  if (shard === 'all') return 'it is a mirrored table';
  return managed ? null : 'it was created in MySQL and is only attached as a foreign table';
}

export type GroupOf = (table: ShardedTable) => readonly ShardedTable[];

/** Finds a table, and all of these tables that are linked to it by foreign keys, directly or indirectly. */
export function groupsAmong(tables: readonly ShardedTable[]): GroupOf {
  const byRelation = Map.groupBy(tables, ({ relation }) => relation);
  return (table) => {
    const group = new Set([table]);
    for (const { homeDatabase, linked } of group)
      for (const relation of linked.toSorted((one, other) => one - other))
        for (const other of byRelation.get(relation) ?? [])
          if (other.homeDatabase === homeDatabase) group.add(other);
    return [...group];
  };
}

type TablePlace = Pick<ShardedTable, 'homeDatabase' | 'database' | 'name'>;

export const tableText = ({ homeDatabase, database, name }: TablePlace): string =>
  `${homeDatabase}.${database}.${name}`;

/**
 * Whether the text names this table, or the partitioned table to which it belongs: `db.schema.table`, or with
 * the schema's name on the shards.
 */
function namesTable(text: string, table: ShardedTable): boolean {
  const { homeDatabase, database, schema, name, partitionOf } = table;
  const own = [
    `${homeDatabase}.${schema}.${name}`,
    `${homeDatabase}.${database}.${name}`,
    `${database}.${name}`,
  ];
  return own.includes(text) || partitionOf.some((parent) => text === `${homeDatabase}.${parent}`);
}

/** The same for the parts of a name with quotes. */
function partsNameTable(parts: readonly string[], table: ShardedTable): boolean {
  const { homeDatabase, database, schema, name, partitionOf } = table;
  const [first, ...rest] = parts;
  if (parts.length === 2) return first === database && rest[0] === name;
  if (parts.length !== 3 || first !== homeDatabase) return false;
  return (
    ((rest[0] === schema || rest[0] === database) && rest[1] === name) || partitionOf.includes(rest.join('.'))
  );
}

/** The table with this name, or its partitions. Quotes are those of SQL, unless a table has them in its name. */
export function tablesCalled(text: string, known: readonly ShardedTable[]): readonly ShardedTable[] {
  const literal = known.filter((table) => namesTable(text, table));
  if (literal.length > 0) return literal;
  const parts = nameParts(text) ?? [];
  return known.filter((table) => partsNameTable(parts, table));
}

const together = (one: TableUse, other: TableUse): TableUse => ({
  ...one,
  bytes: one.bytes + other.bytes,
  accesses: one.accesses + other.accesses,
  changedAt: Math.max(one.changedAt, other.changedAt),
});

/** Finds the size and use of a table among those of its shard. */
export function useFinder(uses: readonly TableUse[]): (table: ShardedTable) => TableUse | undefined {
  const byName = new Map(uses.map((use) => [JSON.stringify([use.database, use.table]), use]));
  return ({ database, table }) => byName.get(JSON.stringify([database, table]));
}

/** Why another job prevents the move of the table; null if none does. */
export type Taken = (table: ShardedTable) => string | null;

interface Wish {
  readonly shard: number;
  readonly policy: 'top_size' | 'top_hit';
  readonly taken: Taken;
}

/** The tables of a shard that can be moved now, best candidates first. */
export function candidatesOf(
  tables: readonly ShardedTable[],
  uses: readonly TableUse[],
  { shard, policy, taken }: Wish,
): Candidates {
  // Names with commas are excluded, because consoles split the list at commas.
  const here = tables.filter((table) => table.shard === shard && !tableText(table).includes(','));
  const useOf = useFinder(uses);
  const ownReason = (table: ShardedTable): string | null => {
    const reason = immovable(table) ?? taken(table);
    return reason ?? (useOf(table) === undefined ? 'it has no file of its own' : null);
  };
  const reasons = new Map<ShardedTable, string>();
  const found = unitsOf(here).flatMap((unit): Candidate[] => {
    const held = unit.find((one) => ownReason(one) !== null);
    if (held === undefined) {
      const [first, ...others] = unit.flatMap((one) => useOf(one) ?? []);
      if (first === undefined) return [];
      return [{ tables: unit, text: unit.map(tableText).join(','), use: others.reduce(together, first) }];
    }
    const linked = groupsAmong(unit)(held);
    for (const table of unit) {
      const tie = linked.includes(table) ? 'foreign keys link it to' : 'a group of partitions links it to';
      reasons.set(table, ownReason(table) ?? `${tie} ${tableText(held)}`);
    }
    return [];
  });
  const isCounted = found.some(({ use }) => use.accesses > 0);
  const hits = isCounted ? ('accesses' as const) : ('last change' as const);
  const measure = policy === 'top_size' ? ('size' as const) : hits;
  const weight = { size: 'bytes', accesses: 'accesses', 'last change': 'changedAt' } as const;
  const key = weight[measure];
  return {
    measure,
    candidates: found.toSorted((left, right) => right.use[key] - left.use[key]),
    leftOut: here.flatMap((table) => {
      const reason = reasons.get(table);
      return reason === undefined ? [] : [{ text: tableText(table), reason }];
    }),
  };
}
