import type { PlannedTable } from '../plan.ts';

type Linked = Pick<PlannedTable, 'oid' | 'root' | 'foreignKeys'>;

const refersTo = ({ foreignKeys }: Linked, oids: ReadonlySet<number>): boolean =>
  foreignKeys.some(({ referenced }) => oids.has(referenced.oid));

const oidsOf = (tables: readonly Linked[]): ReadonlySet<number> =>
  new Set(tables.flatMap(({ oid, root }) => [oid, root.oid]));

/** Tables come behind those that they refer to, except in circles. */
export function referencedFirst<Table extends Linked>(tables: readonly Table[]): readonly Table[] {
  const levels: (readonly Table[])[] = [];
  for (let left = tables; left.length > 0;) {
    const waiting = oidsOf(left);
    const isFree = ({ root, foreignKeys }: Table): boolean =>
      foreignKeys.every(({ referenced: { oid } }) => oid === root.oid || !waiting.has(oid));
    const free = left.filter(isFree);
    levels.push(free.length === 0 ? left : free);
    left = free.length === 0 ? [] : left.filter((table) => !isFree(table));
  }
  return levels.flat();
}

/** With those of `all` that refer to them, also through others: TRUNCATE needs them too. */
export function withReferring<Table extends Linked>(
  some: readonly Table[],
  all: readonly Table[],
): readonly Table[] {
  const found = new Set(some);
  for (let last = some; last.length > 0;) {
    const oids = oidsOf(last);
    last = all.filter((table) => !found.has(table) && refersTo(table, oids));
    for (const table of last) found.add(table);
  }
  return [...found];
}
