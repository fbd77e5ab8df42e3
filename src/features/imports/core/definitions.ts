import type { Finding } from './findings.ts';

/** One object of the source, or one aspect of it. It is created in one transaction. */
export interface Definition {
  /** Such as `index public.orders_day`. */
  readonly name: string;
  /** The rows of catalogs that it creates, as `pg_class/16384`. */
  readonly ids: readonly string[];
  /** The ids of what must exist before. */
  readonly needs: readonly string[];
  readonly statements: readonly string[];
  /** Owner and privileges. A trial leaves them out, because it creates no roles. */
  readonly rights: readonly string[];
  /** Remove it, where DROP with its name cannot. */
  readonly drop?: readonly string[] | undefined;
  /** Of a table: the ids of those from which it inherits, or of which it is a partition. */
  readonly parents?: readonly string[] | undefined;
  readonly isPartition?: boolean | undefined;
  /** Replace `statements` in a trial. */
  readonly trial?: readonly string[] | undefined;
  /** A query that shows in a trial whether the object can be used. */
  readonly probe?: string | undefined;
  /** They must wait until no more changes of the source arrive. */
  readonly last?: readonly string[] | undefined;
  /** They come after these, and may fail. */
  readonly validations?: readonly string[] | undefined;
  /** It is created after the rows. */
  readonly isLate?: boolean | undefined;
  /** Queries give the same results without it. So it stays behind with a warning if the cluster refuses it. */
  readonly isOptional?: boolean | undefined;
  /** Why the import never creates it. */
  readonly refusal?: Pick<Finding, 'problem' | 'advice'> | undefined;
}

export const idOf = (catalog: string, oid: number): string => `${catalog}/${String(oid)}`;

/**
 * Keeps the given order, but puts before each definition what it needs. A circle is cut somewhere; the trial then reports
 * the definition that comes too early.
 */
export function inOrder<One extends Pick<Definition, 'ids' | 'needs'>>(
  definitions: readonly One[],
): readonly One[] {
  const owners = new Map(definitions.flatMap((one) => one.ids.map((id) => [id, one] as const)));
  const seen = new Set<One>();
  const ordered: One[] = [];
  const visit = (definition: One | undefined): void => {
    if (definition === undefined || seen.has(definition)) return;
    seen.add(definition);
    for (const id of definition.needs) visit(owners.get(id));
    ordered.push(definition);
  };
  for (const definition of definitions) visit(definition);
  return ordered;
}

/** Follows definitions in their order, and knows which of them lack something. */
export class MissingDefinitions {
  /** For the id of each missing object: the definition with which the trouble began. */
  readonly #causes = new Map<string, Definition>();
  readonly #followers = new Map<Definition, Definition[]>();

  add(definition: Definition): void {
    this.#followers.set(definition, []);
    for (const id of definition.ids) this.#causes.set(id, definition);
  }

  /** If the definition needs a missing one, it is missing too from now on. */
  follows(definition: Definition): boolean {
    const cause = definition.needs.map((id) => this.#causes.get(id)).find((one) => one !== undefined);
    if (cause === undefined) return false;
    this.#followers.get(cause)?.push(definition);
    for (const id of definition.ids) this.#causes.set(id, cause);
    return true;
  }

  /** Each added definition, with those that are missing because of it. */
  get causes(): ReadonlyMap<Definition, readonly Definition[]> {
    return this.#followers;
  }
}

const shownNames = 8;

/** For messages: the first names, and the number of the others. */
export function someNames(names: readonly string[]): string {
  const more = names.length - shownNames;
  return `${names.slice(0, shownNames).join(', ')}${more > 0 ? ` and ${String(more)} more` : ''}`;
}
