import { quoteText } from '../../../../../base/engines/postgres/quote.ts';
import { idOf, type Definition } from '../../../core/definitions.ts';
import { digestOf, type Detail, type Item, type ItemColumn } from '../../../core/inventory.ts';
import type { PlannedTable } from '../../../core/plan.ts';
import type { SourceCatalogs } from './read-definitions.ts';
import type { SourceLinks, Storage } from './read-links.ts';
import { revokeStatements, usualGrants } from './rights.ts';
import type { TableShape } from './table-shapes.ts';

/** ALTER TABLE also changes the partitions and children of its table. */
interface Family {
  readonly ancestors: readonly TableShape[];
  /** The columns in which a child allows NULL. */
  readonly nullableBelow: ReadonlySet<string>;
}

const notNullName = (table: string, column: string): string => `NOT NULL of ${table}.${column}`;
const checkName = (table: string, check: string): string => `the check ${check} of ${table}`;

/** A check is changed by dropping it, which drops its comment. */
function tiedToCheck(detail: Detail, shape: TableShape, { ancestors }: Family): Detail {
  const check = shape.constraints.find(({ name }) =>
    detail.name.startsWith(`the comment on CONSTRAINT ${name} `),
  );
  if (check === undefined) return detail;
  return { ...detail, lostWith: [shape, ...ancestors].map(({ name }) => checkName(name, check.name)) };
}

function nullableInChildren(tables: readonly TableShape[]): (table: TableShape) => readonly string[] {
  const children = Map.groupBy(
    tables.flatMap((child) => child.parents.map((parent) => ({ parent, child }))),
    ({ parent }) => parent,
  );
  const below = ({ oid }: TableShape): readonly string[] =>
    (children.get(oid) ?? []).flatMap(({ child }) =>
      child.columns
        .filter(({ isNotNull }) => !isNotNull)
        .map(({ name }) => name)
        .concat(below(child)),
    );
  return below;
}

function tableDetails(
  { name: table, columns, constraints }: TableShape,
  { hasHeirs }: Storage,
  { ancestors, nullableBelow }: Family,
): readonly Detail[] {
  const details: Detail[] = [];
  for (const { name, default: value, isNotNull } of columns) {
    const alter = `ALTER TABLE ${table} ALTER COLUMN ${name}`;
    const alone = hasHeirs ? `ALTER TABLE ONLY ${table} ALTER COLUMN ${name}` : alter;
    if (value !== null)
      details.push({
        name: `the default of ${table}.${name}`,
        kind: 'default',
        statements: [`${alone} SET DEFAULT (${value})`],
        undo: [`${alone} DROP DEFAULT`],
      });
    if (isNotNull)
      details.push({
        name: notNullName(table, name),
        kind: 'constraint',
        statements: [`${nullableBelow.has(name) ? alone : alter} SET NOT NULL`],
        // Before PostgreSQL 18, a partitioned table refuses ONLY here.
        undo: [`${alter} DROP NOT NULL`],
        lostWith: ancestors.map((one) => notNullName(one.name, name)),
      });
  }
  for (const { name, text } of constraints.filter(({ isKey, isLocal }) => isLocal && !isKey)) {
    const drop = `ALTER TABLE ${table} DROP CONSTRAINT IF EXISTS ${name}`;
    details.push({
      name: checkName(table, name),
      kind: 'constraint',
      statements: [drop, `ALTER TABLE ${table} ADD ${text}`],
      undo: [drop],
    });
  }
  return details;
}

function columnsOf(shape: TableShape, storage: Storage, { nullableBelow }: Family): readonly ItemColumn[] {
  return shape.columns.map(({ name, type, generated, identity, isNotNull }, place) => {
    const stored = storage.columns[place];
    if (stored === undefined) throw new TypeError('one snapshot has two lists of columns');
    // A later SET NOT NULL would rewrite a large table. In the rare case that an older change has NULL, the table is copied again.
    const filled = (fill: string): string =>
      `${quoteText(fill)}${isNotNull && !nullableBelow.has(name) ? ' NOT NULL' : ''}`;
    const add = (fill: string | null): readonly string[] => [
      "SET LOCAL lc_monetary = 'C'",
      `ALTER TABLE ${shape.name} ADD COLUMN ${name} ${type} DEFAULT ${fill === null ? 'NULL' : filled(fill)}`,
      `ALTER TABLE ${shape.name} ALTER COLUMN ${name} DROP DEFAULT`,
    ];
    return {
      ...stored,
      digest: digestOf([name, type, stored.source.typeOid, generated, identity]),
      add: generated === null && identity === null ? add : null,
    };
  });
}

export interface ItemContext {
  readonly catalogs: SourceCatalogs;
  readonly links: SourceLinks;
  /** Those whose rows are copied. */
  readonly tables: readonly PlannedTable[];
  /** The quoted names of the materialized views that have rows, by id. */
  readonly filledViews: ReadonlyMap<string, string>;
}

/** Divides the definitions into what can be altered and what cannot. They refer to each other by names, because REINDEX changes oids. */
export function itemsOf(definitions: readonly Definition[], context: ItemContext): readonly Item[] {
  const { catalogs, links, filledViews } = context;
  const byId = new Map(definitions.flatMap((one) => one.ids.map((id) => [id, one] as const)));
  const namesOf = (ids: readonly string[]): string[] => [
    ...new Set(ids.flatMap((id) => byId.get(id)?.name ?? [])),
  ];
  const withAncestors = (ids: readonly string[] = []): readonly string[] =>
    ids.flatMap((id) => [id].concat(withAncestors(byId.get(id)?.parents)));
  const shapes = new Map(catalogs.tables.map((one) => [idOf('pg_class', one.oid), one]));
  const keys = new Map(context.tables.map(({ oid, rowKey }) => [oid, { rowKey }]));
  const detailsOf = commonDetails(catalogs);
  const nullableBelow = nullableInChildren(catalogs.tables);
  return definitions.map((definition) => {
    const {
      ids: [id = ''],
      parents = [],
    } = definition;
    const item = plainItem(definition, {
      link: links.objects.get(id),
      view: filledViews.get(id),
      details: detailsOf(definition),
      namesOf,
    });
    const shape = shapes.get(id);
    const storage = shape && links.tables.get(shape.oid);
    if (shape === undefined || storage === undefined) return item;
    const { oid, partitionKey, ofType, constraints, columns } = shape;
    const { file, width, isDefaultPartition } = storage;
    const family = {
      ancestors: withAncestors(parents).flatMap((one) => shapes.get(one) ?? []),
      nullableBelow: new Set(nullableBelow(shape)),
    };
    const primaryKey = constraints.find(({ isKey }) => isKey)?.text;
    return {
      ...item,
      digest: digestOf([
        oid,
        partitionKey,
        ofType,
        parents,
        primaryKey,
        keys.get(oid),
        width - columns.length,
      ]),
      details: [
        ...tableDetails(shape, storage, family),
        ...item.details.map((one) => tiedToCheck(one, shape, family)),
      ],
      table: {
        oid,
        file,
        isDefaultPartition,
        isPartitioned: partitionKey !== null,
        columns: columnsOf(shape, storage, family),
        parents: namesOf(parents),
        ancestors: namesOf(withAncestors(parents)),
      },
    };
  });
}

function commonDetails(catalogs: SourceCatalogs): (definition: Definition) => readonly Detail[] {
  const comments = Map.groupBy(catalogs.comments, ({ id }) => id);
  const granted = Map.groupBy(catalogs.rights, ({ id }) => id);
  return ({ name, ids, rights }) => {
    const details = ids
      .flatMap((id) => comments.get(id) ?? [])
      .map(({ target, text }): Detail => ({
        name: `the comment on ${target}`,
        kind: 'comment',
        statements: [text],
        undo: [`COMMENT ON ${target} IS NULL`],
      }));
    const own = ids.flatMap((id) => granted.get(id) ?? []);
    if (own.length > 0)
      details.push({
        name: `the privileges of ${name}`,
        kind: 'rights',
        statements: [...rights, ...own.flatMap((one) => usualGrants(one))],
        undo: own.flatMap((one) => revokeStatements(one)),
      });
    return details;
  };
}

interface Known {
  readonly link: ReturnType<SourceLinks['objects']['get']>;
  readonly view: string | undefined;
  readonly details: readonly Detail[];
  readonly namesOf: (ids: readonly string[]) => string[];
}

function dropOf({ drop, isOptional }: Definition, link: Known['link']): string[] | null {
  if (drop !== undefined) return [...drop];
  if (link !== undefined) return link.drop === null ? null : [link.drop];
  // A setting that changes no result is not worth a new copy of its table.
  return isOptional === true ? [] : null;
}

function kindOf(name: string, isCheck: boolean): Item['kind'] {
  if (name.startsWith('bounds of ')) return 'bounds';
  if (name.startsWith('column of ')) return 'owned by';
  return isCheck ? 'check' : 'other';
}

const noLink = { on: null, above: [], referenced: [], isCheck: false };

function plainItem(definition: Definition, { link, view, details, namesOf }: Known): Item {
  const { name, ids, needs, rights, last = [] } = definition;
  const { on, above, referenced, isCheck } = link ?? noLink;
  const firstOf = (some: readonly string[]): string | null => namesOf(some)[0] ?? null;
  const statements = [...definition.statements, ...rights];
  const altered = new Set(details.flatMap((one) => one.statements));
  return {
    name,
    statements,
    details,
    digest: digestOf([...statements, ...last].filter((text) => !altered.has(text))),
    kind: kindOf(name, isCheck),
    needs: namesOf([...needs, ...referenced]),
    drop: dropOf(definition, link),
    subject: ids.length === 0 ? firstOf(needs.slice(0, 1)) : null,
    partOf: firstOf(above),
    on: on && firstOf([on]),
    table: null,
    isLate: definition.isLate === true,
    isOptional: definition.isOptional === true,
    refresh: view === undefined ? null : `REFRESH MATERIALIZED VIEW ${view}`,
  };
}
