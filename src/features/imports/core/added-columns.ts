import { digestOf, type Entry, type Item, type ItemColumn, type ItemTable } from './inventory.ts';

/** Null if the old columns or their values may have changed, or the new ones have values that only a copy can tell. */
function addedTo(old: NonNullable<Entry['table']>, now: ItemTable): readonly ItemColumn[] | null {
  const differs = (by: 'digest' | 'version'): boolean =>
    old.columns.some((column, place) => column[by] !== now.columns[place]?.[by]);
  const added = now.columns.slice(old.columns.length);
  if (differs('digest') || added.some(({ add }) => add === null)) return null;
  // A volatile default, or ALTER COLUMN … USING, rewrites the rows, and logical replication tells nothing of it.
  return old.file !== now.file && (added.length > 0 || differs('version')) ? null : added;
}

const fillsOf = (columns: readonly ItemColumn[]): string =>
  digestOf(columns.map(({ source }) => [source.name, source.fill]));

export interface Widening {
  readonly columns: readonly ItemColumn[];
  /** None if it gets the columns from its parent. */
  readonly statements: string[];
}

/**
 * The tables that can keep their rows as far as their columns tell, by name.
 * @param items parents first
 */
export function addedColumns(
  old: ReadonlyMap<string, Entry>,
  items: readonly Item[],
): ReadonlyMap<string, Widening> {
  const tables = items.flatMap(({ name, table }) => {
    const before = old.get(name)?.table ?? null;
    const added = table && before && addedTo(before, table);
    return table === null || added === null ? [] : [{ ...table, name, added }];
  });
  const found = new Map<string, Widening>();
  for (const { name, added, parents, isPartitioned } of tables) {
    const inherited = parents.flatMap((parent) => found.get(parent)?.columns ?? []);
    if (inherited.length > 0) {
      if (isPartitioned || fillsOf(inherited) === fillsOf(added))
        found.set(name, { columns: inherited, statements: [] });
      continue;
    }
    // Only the partitions know what the old rows have got.
    const sample = isPartitioned
      ? tables.find((one) => !one.isPartitioned && one.ancestors.includes(name))
      : undefined;
    const columns = added.map((column) => {
      const known = sample?.added.find(({ source }) => source.name === column.source.name);
      return { ...column, source: (known ?? column).source };
    });
    found.set(name, {
      columns,
      statements: columns.flatMap(({ add, source }) => add?.(source.fill ?? null) ?? []),
    });
  }
  return found;
}
