import { addedColumns, type Widening } from './added-columns.ts';
import { inOrder } from './definitions.ts';
import { digestOf, type Detail, type Entry, type Item } from './inventory.ts';
import { endOf, type Revision, type Step } from './revision.ts';

// One rule follows all DDL: what has changed is dropped with all that needs it, and what is missing then is created. A table
// that is created is copied. Only details and added columns are altered in place.

const byName = <One extends { readonly name: string }>(all: readonly One[]): ReadonlyMap<string, One> =>
  new Map(all.map((one) => [one.name, one]));

const stepOf = ({ name, statements, kind }: Detail): Step => ({
  name,
  statements,
  isOptional: kind === 'comment',
});

class Difference {
  readonly #old: ReadonlyMap<string, Entry>;
  readonly #items: readonly Item[];
  readonly #now: ReadonlyMap<string, Item>;
  /** The names of late steps that the cluster may not have run. */
  readonly #pending: ReadonlySet<string>;
  readonly #widenings: ReadonlyMap<string, Widening>;
  readonly #dropped = new Set<string>();
  /** The details of kept definitions that are gone or have changed, by name. */
  readonly #undone: ReadonlyMap<string, Entry['details'][number]>;

  constructor(inventory: readonly Entry[], items: readonly Item[], pending: ReadonlySet<string>) {
    this.#old = byName(inventory);
    this.#items = items;
    this.#now = byName(items);
    this.#pending = pending;
    this.#widenings = addedColumns(this.#old, items);
    for (const { name, digest, table } of inventory) {
      const isSame = this.#now.get(name)?.digest === digest && (table === null || this.#widenings.has(name));
      if (!isSame || pending.has(name)) this.#dropped.add(name);
    }
    for (let size = -1; size < this.#dropped.size;) {
      size = this.#dropped.size;
      this.#spread();
      if (size === this.#dropped.size) this.#spreadToParents();
    }
    this.#undone = byName(this.#kept.flatMap((item) => this.#outdatedDetails(item)));
  }

  /** The last one that was created comes first. */
  get dropped(): readonly Entry[] {
    return [...this.#old.values()].filter(({ name }) => this.#dropped.has(name)).toReversed();
  }

  get widened(): Revision['widened'] {
    return this.#kept.flatMap(({ name, table }) => {
      const columns = this.#widenings.get(name)?.columns.map(({ source }) => source) ?? [];
      return table === null || columns.length === 0 ? [] : [{ oid: table.oid, columns }];
    });
  }

  get steps(): { readonly early: readonly Step[]; readonly late: readonly Step[] } {
    const ordered = this.#ordered();
    const late = this.#late(ordered);
    const create = ({ name, statements, isOptional }: Item): Step => ({ name, statements, isOptional });
    const alter = (item: Item): readonly Step[] => [
      {
        name: `the new columns of ${item.name}`,
        statements: this.#widenings.get(item.name)?.statements ?? [],
      },
      ...this.#newDetails(item, 'default'),
    ];
    const details = (kind: Detail['kind']) => this.#kept.flatMap((item) => this.#newDetails(item, kind));
    const early = ordered.filter(({ name }) => !late.has(name));
    const make = (item: Item) => (this.#stays(item.name) ? alter(item) : create(item));
    return {
      early: [
        ...this.#removals(),
        ...early.filter(({ kind }) => kind !== 'owned by').flatMap(make),
        // A sequence gets a new owner only through its table.
        ...details('rights').toReversed(),
        // OWNED BY needs a sequence and a table with the same owner.
        ...early.filter(({ kind }) => kind === 'owned by').flatMap(make),
      ],
      late: [
        ...details('constraint'),
        ...details('comment'),
        ...ordered.filter(({ name }) => late.has(name)).map(create),
        ...ordered.flatMap(({ name, refresh }) =>
          refresh === null || this.#stays(name) ? [] : { name, statements: [refresh], isOptional: true },
        ),
      ],
    };
  }

  get #kept(): readonly Item[] {
    return this.#items.filter(({ name }) => this.#stays(name));
  }

  #stays(name: string | null): boolean {
    return name !== null && this.#old.has(name) && !this.#dropped.has(name);
  }

  #tableOf(name: string | null): Item['table'] {
    return this.#now.get(name ?? '')?.table ?? null;
  }

  #spread(): void {
    const dropped = this.#dropped;
    for (const { name, needs, partOf, drop, subject } of this.#old.values()) {
      if ([...needs, partOf].some((one) => one !== null && dropped.has(one))) dropped.add(name);
      if (dropped.has(name) && drop === null && subject !== null) dropped.add(subject);
    }
    const created = this.#items.filter(({ name }) => !this.#stays(name));
    // ATTACH PARTITION has given the table the keys and triggers of its parent.
    for (const { kind, subject } of created) if (kind === 'bounds' && subject !== null) dropped.add(subject);
    // A table cannot be attached without the checks of its parent, and CREATE TABLE does not have these.
    const growing = new Set(created.flatMap(({ table }) => table?.ancestors ?? []));
    for (const { name, kind, on } of this.#items)
      if (kind === 'check' && on !== null && growing.has(on)) dropped.add(name);
  }

  /** The index or key of a partition that stays can be dropped only through that of the partitioned table. */
  #spreadToParents(): void {
    const goneTables = new Set(this.dropped.filter(({ table }) => table !== null).map(({ name }) => name));
    for (const { partOf, needs } of this.dropped)
      if (partOf !== null && !needs.some((one) => goneTables.has(one))) this.#dropped.add(partOf);
  }

  #outdatedDetails(item: Item): Entry['details'] {
    const now = new Map(item.details.map(({ name, statements }) => [name, digestOf(statements)]));
    return (this.#old.get(item.name)?.details ?? [])
      .filter(({ name, digest }) => now.get(name) !== digest)
      .toReversed();
  }

  #removals(): readonly Step[] {
    const details = Array.from(this.#undone.values(), ({ name, undo }) => ({
      name: `to remove ${name}`,
      statements: undo,
      isOptional: this.#pending.has(name),
    }));
    // An attached index cannot be dropped. It goes with its parent or its table, unless it was not attached yet.
    const objects = this.dropped
      .toSorted((one, other) => Number(one.partOf !== null) - Number(other.partOf !== null))
      .map(({ name, drop }) => ({ name: `to drop ${name}`, statements: drop ?? [] }));
    return [...details, ...objects];
  }

  #newDetails(item: Item, kind: Detail['kind']): readonly Step[] {
    const old = byName(this.#old.get(item.name)?.details ?? []);
    return item.details
      .filter((one) => one.kind === kind)
      .filter(
        ({ name, statements, lostWith = [] }) =>
          this.#pending.has(name) ||
          lostWith.some((one) => this.#undone.has(one)) ||
          old.get(name)?.digest !== digestOf(statements),
      )
      .map(stepOf);
  }

  /** ATTACH PARTITION makes the indexes and keys that the table lacks, with other names than the source has. */
  #ordered(): readonly Item[] {
    const parts = Map.groupBy(
      this.#items.filter(({ partOf }) => partOf !== null),
      ({ on }) => on,
    );
    const before = ({ kind, subject }: Item): readonly string[] =>
      kind === 'bounds' && this.#tableOf(subject)?.ancestors.some((one) => this.#stays(one)) === true
        ? (parts.get(subject) ?? []).map(({ name }) => name)
        : [];
    return inOrder(
      this.#items.map((item) => ({ ...item, ids: [item.name], needs: [...item.needs, ...before(item)] })),
    );
  }

  /** The names of what must wait until the cluster has the rows that the source had at its DDL. */
  #late(ordered: readonly Item[]): ReadonlySet<string> {
    // The rows of a new partition may still be in the default one.
    const withDefault = new Set(
      this.#kept.flatMap(({ table }) => (table?.isDefaultPartition === true ? table.parents : [])),
    );
    const late = new Set<string>();
    let isAfterBounds = false;
    for (const { name, kind, subject, on, needs, isLate, isOptional } of ordered.filter(
      (one) => !this.#stays(one.name),
    )) {
      // A replica identity does not say that it needs its index.
      const isTuning = isOptional && subject !== null;
      const waits =
        kind === 'bounds'
          ? this.#tableOf(subject)?.parents.some((one) => withDefault.has(one)) === true
          : isLate || isTuning || isAfterBounds || this.#stays(on);
      if (!waits && !needs.some((one) => late.has(one))) continue;
      late.add(name);
      isAfterBounds ||= kind === 'bounds';
    }
    return late;
  }
}

/**
 * The cluster must have run the early steps of the former revision.
 * @param lateDone its count of late steps
 * @returns also the names of changed definitions that cannot be dropped
 */
export function nextRevision(
  { revision, inventory }: { readonly revision: Revision; readonly inventory: readonly Entry[] },
  items: readonly Item[],
  lateDone: number,
): { readonly revision: Revision; readonly fixed: readonly string[] } {
  const pending = revision.late.list.slice(Math.max(0, lateDone - revision.late.first));
  const { steps, dropped, widened } = new Difference(
    inventory,
    items,
    new Set(pending.map(({ name }) => name)),
  );
  // The last step lets the count show that a part is done, also if it has nothing to do.
  const part = (which: 'early' | 'late') => ({
    first: endOf(revision[which]),
    list: [
      ...steps[which].filter(({ statements }) => statements.length > 0),
      { name: 'the end', statements: [] },
    ],
  });
  return {
    revision: {
      number: revision.number + 1,
      early: part('early'),
      late: part('late'),
      discarded: dropped.flatMap(({ table }) => table?.oid ?? []),
      widened,
    },
    fixed: dropped.filter(({ drop, subject }) => drop === null && subject === null).map(({ name }) => name),
  };
}

/** That of the check. */
export function firstRevision(items: readonly Pick<Item, 'name' | 'statements' | 'isLate'>[]): Revision {
  const part = (wanted: boolean) => ({
    first: 0,
    list: items
      .filter(({ isLate }) => isLate === wanted)
      .map(({ name, statements }) => ({ name, statements })),
  });
  return { number: 0, early: part(false), late: part(true), discarded: [], widened: [] };
}
