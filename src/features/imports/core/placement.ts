import { nearNames } from '../../../base/core/near-names.ts';
import { nameParts, quotedName } from '../../../base/core/parameters/sql-name.ts';
import type { Finding, ImportChoices } from './findings.ts';
import { shownName, type Placement, type PlannedTable, type Relation } from './plan.ts';

/** A smaller group of tables gains less from a shard of its own than its joins and transactions over two shards cost. */
const leastGroupBytes = 64 * 1024 * 1024;
const leastGroupShare = 0.1;
/** A table of this size is worth the advice to distribute it. */
const largeTableBytes = 1024 * 1024 * 1024;

const sizeOf = (tables: readonly PlannedTable[]): number =>
  tables.reduce((sum, { bytes, indexBytes }) => sum + bytes + indexBytes, 0);

type Refusal = Pick<Finding, 'problem' | 'advice'>;

/** As in SQL, `Orders` also finds `orders`. */
function match<Item>(
  items: readonly Item[],
  parts: readonly string[],
  partsOf: (item: Item) => readonly string[],
) {
  const find = (wanted: readonly string[]): readonly Item[] =>
    items.filter((item) => quotedName(partsOf(item).slice(-wanted.length)) === quotedName(wanted));
  const exact = find(parts);
  return exact.length > 0 ? exact : find(parts.map((part) => part.toLowerCase()));
}

function findTable(tables: readonly PlannedTable[], text: string): Relation | Refusal {
  const roots = [...new Map(tables.map(({ root }) => [root.oid, root])).values()];
  const parts = nameParts(text) ?? [text];
  const partsOf = ({ schema, name }: Relation): readonly string[] => [schema, name];
  const found = match(roots, parts, partsOf);
  const [table] = found.length > 1 ? found.filter(({ schema }) => schema === 'public') : found;
  if (table !== undefined) return table;
  if (found.length > 1)
    return {
      problem: 'Several schemas have such a table.',
      advice: `Name one of ${found.map(shownName).join(', ')}.`,
    };
  const [partition] = match(tables, parts, partsOf);
  if (partition !== undefined)
    return { problem: 'It is a partition.', advice: `Name its table, ${shownName(partition.root)}.` };
  const near = nearNames(parts.at(-1) ?? '', [...new Set(roots.map(({ name }) => name))]);
  return {
    problem: 'The import has no such table.',
    advice: near.length > 0 ? `Did you mean ${near.join(' or ')}?` : 'Name it as table or schema.table.',
  };
}

function distributed(table: PlannedTable, key: readonly string[]): Placement | Refusal {
  if (table.root.oid !== table.oid)
    return {
      problem: 'It has partitions already.',
      advice: 'Leave the key out: the cluster spreads its partitions over the shards.',
    };
  if (table.hasChildren || table.inherits.length > 0)
    return {
      problem: 'A table with a parent or children cannot be distributed.',
      advice: 'Leave the key out.',
    };
  const by: string[] = [];
  for (const text of key) {
    const [column] = match(table.columns, nameParts(text) ?? [text], ({ name }) => [name]);
    if (column === undefined || column.isGenerated) {
      const names = table.columns.filter(({ isGenerated }) => !isGenerated).map(({ name }) => name);
      const problem = column === undefined ? `It has no column ${text}.` : `The column ${text} is generated.`;
      return { problem, advice: `Distribute it by one of ${names.join(', ')}.` };
    }
    by.push(column.name);
  }
  if (by.length === 0 || new Set(by).size < by.length)
    return { problem: 'The key is empty, or has a column twice.', advice: 'Name each of its columns once.' };
  return { kind: 'distributed', by };
}

const globalKeys = (table: PlannedTable, by: readonly string[]): PlannedTable['uniqueKeys'] =>
  table.uniqueKeys.filter(({ columns }) => !by.every((name) => columns.includes(name)));

const globalKeyNotes = (table: PlannedTable): readonly Finding[] =>
  globalKeys(table, table.placement.kind === 'distributed' ? table.placement.by : []).map((key) => ({
    severity: 'note',
    topic: 'placement',
    object: `table ${shownName(table)}`,
    problem: `Its key ${key.name} lacks the distribution column, so each new value is checked on all shards.`,
    advice: 'Inserts are faster if all unique keys contain the distribution column.',
  }));

const mirrored = (table: PlannedTable): Placement | Refusal =>
  table.primaryKey === null
    ? {
        problem: 'A mirrored table needs a primary key.',
        advice: 'Add one on the source, or do not mirror the table.',
      }
    : { kind: 'mirrored' };

/** The placement of a table after DDL. A distribution column that is gone is replaced by a new column in its position. */
export function revisedPlacement(table: PlannedTable, former: PlannedTable): Placement {
  const { placement } = former;
  if (placement.kind !== 'distributed') return placement;
  const namesOf = ({ columns }: PlannedTable): readonly string[] => columns.map(({ name }) => name);
  const [names, formerNames] = [namesOf(table), namesOf(former)];
  const renamed = (name: string): string => {
    const other = names[formerNames.indexOf(name)] ?? name;
    return names.includes(name) || formerNames.includes(other) ? name : other;
  };
  return { kind: 'distributed', by: placement.by.map(renamed) };
}

/** An error if the table no longer fits the placement that was chosen for it. */
export function placementFindings(table: PlannedTable): readonly Finding[] {
  const { placement } = table;
  if (placement.kind !== 'distributed' && placement.kind !== 'mirrored') return [];
  const result =
    placement.kind === 'mirrored'
      ? mirrored(table)
      : distributed(
          table,
          placement.by.map((name) => quotedName([name])),
        );
  return 'problem' in result
    ? [{ severity: 'error', topic: 'placement', object: `table ${shownName(table)}`, ...result }]
    : [];
}

/** The placements that the user has chosen, by the oid of the root. */
function chosenPlacements(tables: readonly PlannedTable[], choices: ImportChoices) {
  const chosen = new Map<number, Placement>();
  const findings: Finding[] = [];
  const wishes = [
    ...choices.distribute.map(({ table, by }) => ({
      text: table,
      place: (one: PlannedTable) => distributed(one, by),
    })),
    ...choices.mirror.map((text) => ({ text, place: mirrored })),
  ];
  for (const { text, place } of wishes) {
    const refuse = (refusal: Refusal): void => {
      findings.push({ severity: 'error', topic: 'placement', object: `table ${text}`, ...refusal });
    };
    const root = findTable(tables, text);
    if ('problem' in root) {
      refuse(root);
      continue;
    }
    const results = tables.filter((one) => one.root.oid === root.oid).map(place);
    const [result] = [...results.filter((one) => 'problem' in one), ...results];
    if (chosen.has(root.oid))
      refuse({ problem: 'It is named twice.', advice: 'Distribute it by one key, or mirror it.' });
    else if (result !== undefined && 'problem' in result) refuse(result);
    else if (result !== undefined) chosen.set(root.oid, result);
  }
  return { chosen, findings };
}

/** Tables that foreign keys or inheritance connect; the largest group first. */
function groupsOf(tables: readonly PlannedTable[]): readonly (readonly PlannedTable[])[] {
  const leaders = new Map(tables.map(({ oid }) => [oid, oid]));
  const leaderOf = (oid: number): number => {
    let leader = oid;
    while ((leaders.get(leader) ?? leader) !== leader) leader = leaders.get(leader) ?? leader;
    return leader;
  };
  for (const { oid, foreignKeys, inherits } of tables) {
    const others = [...foreignKeys.map(({ referenced }) => referenced.oid), ...inherits];
    for (const other of others) if (leaders.has(other)) leaders.set(leaderOf(oid), leaderOf(other));
  }
  return [...Map.groupBy(tables, ({ oid }) => leaderOf(oid)).values()].toSorted(
    (one, other) => sizeOf(other) - sizeOf(one),
  );
}

/** Each large group goes to the shard that has got least so far. The small ones stay with the largest. */
function proposedShards(
  tables: readonly PlannedTable[],
  shards: readonly number[],
): ReadonlyMap<number, number> {
  const loads = shards.map((shard) => ({ shard, bytes: 0 }));
  const least = Math.max(leastGroupBytes, sizeOf(tables) * leastGroupShare);
  const proposed = new Map<number, number>();
  for (const group of groupsOf(tables)) {
    const bytes = sizeOf(group);
    const [load] = bytes < least ? loads : loads.toSorted((one, other) => one.bytes - other.bytes);
    if (load === undefined) break;
    load.bytes += bytes;
    for (const { oid } of group) proposed.set(oid, load.shard);
  }
  return proposed;
}

function distributionAdvice(table: PlannedTable): readonly Finding[] {
  const usable = table.primaryKey?.filter((name) => 'kind' in distributed(table, [name])) ?? [];
  const key = usable.find((name) => globalKeys(table, [name]).length === 0) ?? usable[0];
  if (key === undefined || table.bytes < largeTableBytes) return [];
  return [
    {
      severity: 'note',
      topic: 'placement',
      object: `table ${shownName(table)}`,
      problem: 'This large table will be on one shard.',
      advice: `--distribute ${shownName(table)}=${quotedName([key])} spreads it over all shards. You can also do this later.`,
    },
  ];
}

/** Gives each table its place: the chosen one, or a proposal. `shards`: the one with the least data first. */
export function placeTables(
  tables: readonly PlannedTable[],
  choices: ImportChoices,
  shards: readonly number[],
): { readonly tables: readonly PlannedTable[]; readonly findings: readonly Finding[] } {
  const { chosen, findings } = chosenPlacements(tables, choices);
  const ordinary = tables.filter(({ oid, root }) => oid === root.oid && !chosen.has(oid));
  const proposed = proposedShards(ordinary, shards);
  const placementOf = ({ oid, root }: PlannedTable): Placement => {
    const shard = proposed.get(oid);
    return chosen.get(root.oid) ?? (shard === undefined ? { kind: 'automatic' } : { kind: 'shard', shard });
  };
  const placed = tables.map((table) => ({ ...table, placement: placementOf(table) }));
  const advice = shards.length > 1 ? ordinary.flatMap(distributionAdvice) : [];
  return { tables: placed, findings: [...findings, ...placed.flatMap(globalKeyNotes), ...advice] };
}

/** For people. */
export function placementText(placement: Placement): string {
  switch (placement.kind) {
    case 'shard':
      return `shard ${String(placement.shard)}`;
    case 'automatic':
      return 'partitions spread over the shards';
    case 'mirrored':
      return 'mirrored';
    case 'distributed':
      return `distributed by ${placement.by.join(', ')}`;
  }
}
