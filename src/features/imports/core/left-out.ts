import { nearNames } from '../../../base/core/near-names.ts';
import { idOf, MissingDefinitions, someNames, type Definition } from './definitions.ts';
import type { Finding } from './findings.ts';
import { shownName, type Omissions, type PlannedTable } from './plan.ts';
import { shellWord } from '../../../base/core/shell-words.ts';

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

/** Naming a schema names its tables, and naming a table names its partitions and children. They come after it. */
function withContents(named: readonly string[], definitions: readonly Definition[]): ReadonlySet<string> {
  const names = new Set(named);
  const [gone, emptied] = [new Set<string>(), new Set<string>()];
  for (const one of definitions) {
    const {
      name,
      ids: [id],
      needs,
      parents = [],
    } = one;
    if (id === undefined) continue;
    const schemas = needs.filter((needed) => needed.startsWith('pg_namespace/'));
    if (isTable(one) && [...schemas, ...parents].some((whole) => gone.has(whole))) names.add(name);
    if (one.isPartition === true && parents.some((whole) => emptied.has(whole))) names.add(rowsOf(name));
    if (names.has(name)) gone.add(id);
    if (names.has(rowsOf(name))) emptied.add(id);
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
export function unknownNames(
  definitions: readonly Definition[],
  wanted: readonly string[],
): readonly Finding[] {
  const known = [
    largeObjects,
    ...definitions.flatMap((one) => (isTable(one) ? [one.name, rowsOf(one.name)] : [one.name])),
  ];
  return wanted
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
}

export function leaveOut(definitions: readonly Definition[], wanted: readonly string[]): LeftOut {
  const named = withContents(wanted, definitions);
  const missing = new MissingDefinitions();
  const gone = definitions.filter((one) => {
    if (!named.has(one.name)) return missing.follows(one);
    missing.add(one);
    return true;
  });
  return {
    names: new Set([...named, ...gone.map(({ name }) => name)]),
    ids: new Set(gone.flatMap(({ ids }) => ids)),
    findings: Array.from(missing.causes, ([cause, followers]) => consequence(cause, followers)),
  };
}

/** The names that the omitted objects have now, for `leaveOut`. */
export function omittedNames(definitions: readonly Definition[], omissions: Omissions): readonly string[] {
  const names = new Map(definitions.map(({ ids, name }) => [ids[0], name]));
  const namesOf = (ids: readonly string[]): readonly string[] => ids.flatMap((id) => names.get(id) ?? []);
  return [...omissions.names, ...namesOf(omissions.objects), ...namesOf(omissions.emptied).map(rowsOf)];
}

/** The tables of a left-out schema are not recorded: one that moves to another schema is imported. */
export function omissionsOf(
  definitions: readonly Definition[],
  { names, objects = [], emptied = [] }: Pick<Omissions, 'names'> & Partial<Omissions>,
): Omissions {
  const present = omittedNames(definitions, { names, objects, emptied });
  const named = withContents(present, definitions.filter(isTable));
  const idsOf = (nameOf: (name: string) => string): string[] =>
    definitions.filter(({ name }) => named.has(nameOf(name))).flatMap(({ ids }) => ids.slice(0, 1));
  return { names, objects: idsOf((name) => name), emptied: idsOf(rowsOf) };
}

/** Those that the cluster gets. */
export function keptDefinitions(
  definitions: readonly Definition[],
  leftOut: Iterable<string>,
): readonly Definition[] {
  const names = new Set(leftOut);
  const missing = new MissingDefinitions();
  return definitions.filter((one) => {
    if (one.refusal === undefined && !names.has(one.name)) return !missing.follows(one);
    missing.add(one);
    return false;
  });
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
