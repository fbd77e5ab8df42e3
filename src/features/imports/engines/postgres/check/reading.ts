import Type from 'typebox';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { idOf } from '../../../core/definitions.ts';
import { entryOf } from '../../../core/inventory.ts';
import { keptDefinitions, type LeftOut } from '../../../core/left-out.ts';
import type { ImportPlan, PlannedTable } from '../../../core/plan.ts';
import { typedRows } from '../definitions/catalog-query.ts';
import { itemsOf } from '../definitions/items.ts';
import { definitionsOf, type DefinitionContext } from '../definitions/read-definitions.ts';
import { readLinks } from '../definitions/read-links.ts';
import { readSourceDefinitions } from '../definitions/read-source.ts';
import { readTables, type SourceTables } from '../definitions/read-tables.ts';
import { differenceFindings } from './differences.ts';
import { Extension } from './target-state.ts';

// What the check and each revision read from the source, and the parts of a plan that follow from it.

/** The queries for a large catalog take a while. */
export const catalogOptions = { statementTimeoutMs: 600_000 };

const Named = Type.Object({ oid: Type.Integer(), name: Type.String() });

const View = Type.Object({ ...Named.properties, object: Type.String(), isFilled: Type.Boolean() });

const materializedViews = `
  SELECT oid::int8, format('%s."%s"', relnamespace::regnamespace, replace(relname, '"', '""')) AS name,
         format('materialized view %s.%I', relnamespace::regnamespace, relname) AS object, relispopulated AS "isFilled"
    FROM pg_class WHERE relkind = 'm'`;

/** The first REFRESH of a view changes no fingerprint, so it causes no revision. Null if the plan lacks no such view. */
export async function withFilledViews(source: SqlSession, plan: ImportPlan): Promise<ImportPlan | null> {
  const known = new Set(plan.filledViews);
  const views = await typedRows(source, View, materializedViews);
  const filled = new Map(
    views
      .filter(({ name, isFilled }) => isFilled || known.has(name))
      .map(({ object, name }) => [object, name]),
  );
  const filledViews = (plan.inventory ?? []).flatMap(({ name }) => filled.get(name) ?? []);
  return filledViews.every((name) => known.has(name)) ? null : { ...plan, filledViews };
}

export async function readAll(source: SqlSession) {
  const definitions = await readSourceDefinitions(source);
  return {
    relations: await readTables(source),
    definitions,
    links: await readLinks(source, [...definitions.catalogs.names.keys()]),
    differences: await differenceFindings(source),
    extensions: await typedRows(
      source,
      Extension,
      'SELECT extname AS name, extversion AS version FROM pg_extension',
    ),
    filledViews: (await typedRows(source, View, materializedViews)).filter(({ isFilled }) => isFilled),
    virtualTables: await typedRows(
      source,
      Named,
      "SELECT attrelid::int8 AS oid, attname AS name FROM pg_attribute WHERE attgenerated = 'v' AND NOT attisdropped",
    ),
  };
}
export type Read = Awaited<ReturnType<typeof readAll>>;

export function plannedRelations(
  { relations }: Read,
  tables: readonly PlannedTable[],
  left: LeftOut,
): SourceTables {
  const stays = ({ oid }: { readonly oid: number }): boolean => !left.ids.has(idOf('pg_class', oid));
  return {
    ...relations,
    tables: [...tables],
    partitionedTables: relations.partitionedTables.filter(stays),
    sequences: relations.sequences.filter(stays),
  };
}

export function plannedDefinitions(read: Read, context: DefinitionContext, leftOut: Iterable<string>) {
  const { catalogs } = read.definitions;
  const definitions = keptDefinitions(definitionsOf(catalogs, context), leftOut);
  const filledViews = new Map(read.filledViews.map(({ oid, name }) => [idOf('pg_class', oid), name]));
  const items = itemsOf(definitions, { catalogs, links: read.links, tables: context.tables, filledViews });
  return {
    items,
    inventory: items.map((item) => entryOf(item)),
    lastStatements: definitions.flatMap(({ last = [] }) => last),
    validations: definitions.flatMap(({ validations = [] }) => validations),
    filledViews: definitions.flatMap(({ ids }) => filledViews.get(ids[0] ?? '') ?? []),
  };
}
