import Type, { type Static } from 'typebox';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { idOf, inOrder, type Definition } from '../../../core/definitions.ts';
import type { Placement, PlannedTable } from '../../../core/plan.ts';
import { firstUserOid, typedRows } from './catalog-query.ts';
import { ObjectRow, type ObjectKind } from './object-kind.ts';
import { relationKinds, sequences } from './relation-kinds.ts';
import {
  DefaultRights,
  defaultRightsQuery,
  defaultRightsStatements,
  Rights,
  rightsQuery,
  rightsStatements,
} from './rights.ts';
import { routineKinds } from './routine-kinds.ts';
import { TableShape, tableShapes, tableStatements } from './table-shapes.ts';
import { typeKinds } from './type-kinds.ts';
import { uncopiedKinds } from './uncopied-kinds.ts';

const Dependency = Type.Object({ id: Type.String(), on: Type.String(), isPart: Type.Boolean() });
const Described = Type.Object({ id: Type.String(), text: Type.String() });
/** `target`: the words after COMMENT ON. */
const Comment = Type.Object({ ...Described.properties, target: Type.String() });

interface KindRows {
  readonly kind: ObjectKind;
  readonly rows: readonly ObjectRow[];
}

/** What the catalogs of the source say. */
export interface SourceCatalogs {
  readonly beforeTables: readonly KindRows[];
  readonly tables: readonly TableShape[];
  readonly afterTables: readonly KindRows[];
  readonly rights: readonly Rights[];
  readonly defaultRights: readonly DefaultRights[];
  readonly comments: readonly Static<typeof Comment>[];
  readonly dependencies: readonly Static<typeof Dependency>[];
  /** For messages, by id. */
  readonly names: ReadonlyMap<string, string>;
}

/** That a sequence belongs to a column is a definition of its own. The copy of a trigger for a partition is a part of it. */
const dependencies = `
  SELECT DISTINCT one.relname || '/' || d.objid AS id, other.relname || '/' || d.refobjid AS on,
         d.deptype IN ('i', 'e') OR d.deptype = 'P' AND one.relname = 'pg_trigger' AS "isPart"
    FROM pg_depend d JOIN pg_class one ON one.oid = d.classid JOIN pg_class other ON other.oid = d.refclassid
   WHERE d.objid >= ${String(firstUserOid)} AND (d.refobjid >= ${String(firstUserOid)} OR other.relname = 'pg_namespace')
     AND (d.deptype IN ('n', 'a', 'i', 'e') OR one.relname = 'pg_trigger') AND (d.classid, d.objid) <> (d.refclassid, d.refobjid)
     AND NOT (d.deptype = 'a' AND one.relname = 'pg_class' AND EXISTS (SELECT FROM pg_sequence WHERE seqrelid = d.objid))
   ORDER BY 1, 2`;

/** An extension and the schema `public` come with a comment. */
const comments = `
  SELECT c.relname || '/' || d.objoid AS id, target, format('COMMENT ON %s IS %L', target, d.description) AS text
    FROM (SELECT * FROM pg_description
           WHERE (objoid >= ${String(firstUserOid)} OR classoid = 'pg_namespace'::regclass) AND classoid <> 'pg_extension'::regclass
             AND description <> 'standard public schema' OFFSET 0) AS d
    JOIN pg_class c ON c.oid = d.classoid, pg_identify_object(d.classoid, d.objoid, d.objsubid) AS o,
         format('%s %s',
                CASE WHEN d.objsubid > 0 THEN 'COLUMN' WHEN c.relname = 'pg_proc' THEN 'ROUTINE' WHEN c.relname = 'pg_constraint' THEN 'CONSTRAINT'
                     WHEN c.relname = 'pg_statistic_ext' THEN 'STATISTICS' ELSE upper(o.type) END,
                CASE WHEN o.type = 'domain constraint'
                     THEN (SELECT format('%I ON DOMAIN %s', conname, contypid::regtype) FROM pg_constraint WHERE oid = d.objoid)
                     ELSE o.identity END) AS target
   ORDER BY 1, d.objsubid`;

const names = `
  SELECT id, regexp_replace(o.type, '^(table|domain) constraint$', 'constraint') || ' ' || replace(o.identity, 'pg_catalog.', '') AS text
    FROM json_array_elements_text($1) AS id,
         pg_identify_object(split_part(id, '/', 1)::regclass, split_part(id, '/', 2)::oid, 0) AS o
   WHERE o.identity IS NOT NULL`;

async function readKinds(source: SqlSession, kinds: readonly ObjectKind[]): Promise<readonly KindRows[]> {
  const read: KindRows[] = [];
  for (const kind of kinds) read.push({ kind, rows: await typedRows(source, ObjectRow, kind.query) });
  return read;
}

/** Needs a transaction of `inSnapshot`. */
export async function readCatalogs(source: SqlSession): Promise<SourceCatalogs> {
  // The PostgreSQL of the cluster may have keywords that the source does not know.
  await source.query('SET LOCAL quote_all_identifiers = on');
  const read = {
    beforeTables: await readKinds(source, [...typeKinds, ...routineKinds, sequences]),
    tables: await typedRows(source, TableShape, tableShapes),
    afterTables: await readKinds(source, [...relationKinds, ...uncopiedKinds]),
    rights: await typedRows(source, Rights, rightsQuery),
    defaultRights: await typedRows(source, DefaultRights, defaultRightsQuery),
    comments: await typedRows(source, Comment, comments),
    dependencies: await typedRows(source, Dependency, dependencies),
  };
  await source.query('SET LOCAL quote_all_identifiers = off');
  const ids = [
    ...[...read.beforeTables, ...read.afterTables].flatMap(({ kind, rows }) =>
      rows.map(({ oid }) => idOf(kind.catalog, oid)),
    ),
    ...read.tables.map(({ oid }) => idOf('pg_class', oid)),
    ...read.defaultRights.map(({ oid }) => idOf('pg_default_acl', oid)),
  ];
  const named = await typedRows(source, Described, names, [JSON.stringify([...new Set(ids)])]);
  return { ...read, names: new Map(named.map(({ id, text }) => [id, text])) };
}

/** What the statements depend on besides the source. */
export interface DefinitionContext {
  /** As planned: the import may have changed replica identities since, and sizes change. */
  readonly tables: readonly PlannedTable[];
  /** server_version_num of the compute nodes. */
  readonly targetVersion: number;
}

/** From this size on, an index is worth a step of its own. */
const largeTableBytes = 8 * 1024 * 1024;

type Bare = Omit<Definition, 'rights'> & { readonly rights?: readonly string[]; readonly position?: number };

/** The order must be the same in each attempt, and REINDEX CONCURRENTLY changes oids. */
const sorted = (some: readonly Bare[]): readonly Bare[] =>
  some.toSorted(
    (one, other) => (one.position ?? 0) - (other.position ?? 0) || (one.name < other.name ? -1 : 1),
  );

function ofKind(
  { kind, rows }: KindRows,
  read: SourceCatalogs,
  large: ReadonlySet<unknown>,
): readonly Bare[] {
  const { catalog, aspect, isOptional, refusal } = kind;
  return sorted(
    rows.map(({ oid, also = [], needs = [], statements = [], fasterAfter, ...rest }): Bare => {
      const id = idOf(catalog, oid);
      const name = read.names.get(id) ?? id;
      const common = { statements, isOptional, refusal, isLate: large.has(fasterAfter) };
      return aspect === undefined
        ? Object.assign(rest, common, { name, ids: [id, ...also], needs })
        : Object.assign(rest, common, { name: `${aspect} ${name}`, ids: [], needs: [id, ...needs] });
    }),
  );
}

function ofTables(read: SourceCatalogs, planned: readonly PlannedTable[]): readonly Bare[] {
  const shapes = new Map(read.tables.map((table) => [table.oid, table]));
  const placements = new Map<number, Placement>(planned.map(({ oid, placement }) => [oid, placement]));
  const mirrored = new Set(
    planned.filter((one) => one.placement.kind === 'mirrored').map(({ root }) => root.oid),
  );
  return sorted(
    read.tables.map((table) => {
      const id = idOf('pg_class', table.oid);
      const parents = table.parents.flatMap((oid) => shapes.get(oid) ?? []);
      const placement = placements.get(table.oid) ?? {
        kind: mirrored.has(table.root) ? 'mirrored' : 'automatic',
      };
      const statements = tableStatements(table, parents, placement);
      const above = table.partitionOf === null ? table.parents : [table.partitionOf];
      return {
        name: read.names.get(id) ?? id,
        ids: [id, ...table.also],
        needs: [],
        statements,
        parents: above.map((oid) => idOf('pg_class', oid)),
        isPartition: table.partitionOf !== null,
      };
    }),
  );
}

function ofReplicaIdentities(read: SourceCatalogs, planned: readonly PlannedTable[]): readonly Bare[] {
  return planned
    .filter(({ replicaIdentity }) => replicaIdentity !== 'default')
    .map(({ oid, schema, name, replicaIdentity, replicaIndex }) => {
      const id = idOf('pg_class', oid);
      const table = `${quoteIdentifier(schema)}.${quoteIdentifier(name)}`;
      const how = replicaIndex === null ? replicaIdentity : `USING INDEX ${quoteIdentifier(replicaIndex)}`;
      return {
        name: `replica identity of ${read.names.get(id) ?? id}`,
        ids: [],
        needs: [id],
        statements: [`ALTER TABLE ${table} REPLICA IDENTITY ${how}`],
        isOptional: true,
      };
    });
}

/** Gives each definition its comments, its rights, and what its parts need. */
function completed(
  bare: readonly Bare[],
  read: SourceCatalogs,
  targetVersion: number,
): readonly Definition[] {
  const created = new Set(bare.flatMap(({ ids }) => ids));
  const wholes = new Map(read.dependencies.filter(({ isPart }) => isPart).map(({ id, on }) => [id, on]));
  // An array type belongs to a row type, which belongs to a table, which can belong to an extension.
  const wholeOf = (id: string, steps = 8): string => {
    const whole = wholes.get(id);
    return created.has(id) || whole === undefined || steps === 0 ? id : wholeOf(whole, steps - 1);
  };
  const needs = Map.groupBy(
    read.dependencies.filter(({ id, isPart }) => !isPart && (created.has(id) || isViewRule(id, wholes))),
    ({ id }) => wholeOf(id),
  );
  const comments = Map.groupBy(read.comments, ({ id }) => id);
  const rights = Map.groupBy(read.rights, ({ id }) => id);
  const commentsOf = ({ ids }: Bare): readonly string[] =>
    ids.flatMap((id) => comments.get(id) ?? []).map(({ text }) => text);
  return bare.map((one) => ({
    ...one,
    needs: [...one.needs, ...one.ids.flatMap((id) => needs.get(id) ?? []).map(({ on }) => on)].map((id) =>
      wholeOf(id),
    ),
    statements: [...one.statements, ...commentsOf(one)],
    // They can replace the object.
    last: one.last?.length ? [...one.last, ...commentsOf(one)] : [],
    rights:
      one.rights ??
      one.ids.flatMap((id) => rights.get(id) ?? []).flatMap((own) => rightsStatements(own, targetVersion)),
  }));
}

/** The query of a view is a rule. What the other parts of objects need, their whole needs too, or creates by itself. */
const isViewRule = (id: string, wholes: ReadonlyMap<string, string>): boolean =>
  id.startsWith('pg_rewrite/') && wholes.has(id);

/** All definitions of the source, in an order in which they can be created. */
export function definitionsOf(
  read: SourceCatalogs,
  { tables, targetVersion }: DefinitionContext,
): readonly Definition[] {
  const large = new Set(tables.filter(({ bytes }) => bytes >= largeTableBytes).map(({ oid }) => oid));
  const defaultRights = read.defaultRights.map((one): Bare => {
    const id = idOf('pg_default_acl', one.oid);
    const rights = defaultRightsStatements(one, targetVersion);
    return { name: read.names.get(id) ?? id, ids: [id], needs: [], statements: [], rights };
  });
  const bare = [
    ...read.beforeTables.flatMap((rows) => ofKind(rows, read, large)),
    ...ofTables(read, tables),
    ...read.afterTables.flatMap((rows) => ofKind(rows, read, large)),
    ...ofReplicaIdentities(read, tables),
    ...defaultRights,
  ];
  return inOrder(completed(bare, read, targetVersion));
}
