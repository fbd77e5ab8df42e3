import { nearNames } from '../../core/near-names.ts';
import { idOf, MissingDefinitions, someNames, type Definition } from './definitions.ts';
import type { Finding } from './findings.ts';
import { shownName, type PlannedTable } from './plan.ts';
import { shellWord } from '../../core/shell-words.ts';

/** The end of the advice for an obstacle that the user can accept. */
export const orLeaveOut = (object: string): string =>
  `To import without it, add --leave-out ${shellWord(object)}.`;

export const largeObjects = 'large objects';
const rowsOf = (table: string): string => `rows of ${table}`;

/** What the user has left out, with all that needs it. */
export interface LeftOut {
  readonly names: ReadonlySet<string>;
  /** Of tables and sequences, too. */
  readonly ids: ReadonlySet<string>;
  readonly findings: readonly Finding[];
}

const isTable = ({ name }: Definition): boolean => name.startsWith('table ');

/** A partition is a table of its own until it is attached, so it does not need its partitioned table. */
function withPartitions(named: ReadonlySet<string>, definitions: readonly Definition[]): ReadonlySet<string> {
  const names = new Set(named);
  const tables = new Map(definitions.filter(isTable).map(({ ids, name }) => [ids[0], name]));
  // The bounds are in the order of their levels, and need the partition and then its table.
  for (const { name, needs } of definitions.filter((one) => one.name.startsWith('bounds of '))) {
    if (names.has(tables.get(needs[1]) ?? '')) names.add(name.slice('bounds of '.length));
  }
  return names;
}

function consequence(cause: Definition, followers: readonly Definition[]): Finding {
  const common = { topic: 'definition', object: cause.name } as const;
  const tables = followers.filter(isTable).map(({ name }) => name);
  if (tables.length > 0) {
    const problem = `It is left out, but ${someNames(tables)} cannot exist without it.`;
    return { ...common, severity: 'error', problem, advice: 'Leave these tables out too, or import it.' };
  }
  const others = followers.length === 0 ? '' : ` So are: ${someNames(followers.map(({ name }) => name))}.`;
  return {
    ...common,
    severity: 'warning',
    problem: `It is left out, as you have chosen.${others}`,
    advice: 'Only the source will have it.',
  };
}

/** `wanted`: names as findings have them. */
export function leaveOut(definitions: readonly Definition[], wanted: readonly string[]): LeftOut {
  const known = [
    largeObjects,
    ...definitions.flatMap((one) => (isTable(one) ? [one.name, rowsOf(one.name)] : [one.name])),
  ];
  const unknown = wanted
    .filter((name) => !known.includes(name))
    .map((object): Finding => {
      const near = [
        ...known.filter((name) => name.endsWith(` ${object}`) || name.endsWith(`.${object}`)),
        ...nearNames(object, known),
      ];
      const advice =
        near[0] === undefined
          ? "Name it as the check does, such as 'table public.orders'."
          : `Did you mean ${shellWord(near[0])}?`;
      return {
        severity: 'error',
        topic: 'definition',
        object,
        problem: 'It cannot be left out, because the source has no such object.',
        advice,
      };
    });
  const named = withPartitions(new Set(wanted), definitions);
  const missing = new MissingDefinitions();
  const gone = definitions.filter((one) => {
    if (!named.has(one.name)) return missing.follows(one);
    missing.add(one);
    return true;
  });
  return {
    names: new Set([...wanted, ...gone.map(({ name }) => name)]),
    ids: new Set(gone.flatMap(({ ids }) => ids)),
    findings: [
      ...unknown,
      ...Array.from(missing.causes, ([cause, followers]) => consequence(cause, followers)),
    ],
  };
}

/** `emptied`: what was left out, by the oid of the table that lacks these rows. */
function orphanFindings(
  copied: readonly PlannedTable[],
  emptied: ReadonlyMap<number, string>,
): readonly Finding[] {
  return copied.flatMap((table) =>
    table.foreignKeys.flatMap(({ name, referenced }): readonly Finding[] => {
      const object = emptied.get(referenced.oid);
      if (object === undefined) return [];
      const problem = `Rows of ${shownName(table)} refer to them by the foreign key ${name}.`;
      return [
        {
          severity: 'error',
          topic: 'definition',
          object,
          problem,
          advice: 'Import them, or leave those rows out too.',
        },
      ];
    }),
  );
}

/** The tables whose rows are copied, and what there is to say about the others. */
export function copiedTables(
  tables: readonly PlannedTable[],
  nameOf: (id: string) => string,
  left: LeftOut,
): { readonly tables: readonly PlannedTable[]; readonly findings: readonly Finding[] } {
  const findings: Finding[] = [];
  const emptied = new Map<number, string>();
  const copied = tables.filter(({ oid, root, isUnlogged }) => {
    const id = idOf('pg_class', oid);
    if (left.ids.has(id)) return false;
    const object = rowsOf(nameOf(id));
    if (left.names.has(object)) {
      emptied.set(oid, object).set(root.oid, object);
      const problem = 'They are left out, as you have chosen.';
      findings.push({
        severity: 'warning',
        topic: 'definition',
        object,
        problem,
        advice: 'The table will be empty in the cluster.',
      });
      return false;
    }
    if (isUnlogged) {
      const problem = 'The table is unlogged, so its changes cannot be followed.';
      const advice = `Run ALTER TABLE … SET LOGGED on the source. ${orLeaveOut(object)}`;
      findings.push({ severity: 'error', topic: 'definition', object, problem, advice });
    }
    return true;
  });
  return { tables: copied, findings: [...findings, ...orphanFindings(copied, emptied)] };
}
