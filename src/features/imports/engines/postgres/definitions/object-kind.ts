import Type, { type Static } from 'typebox';
import { inUserSchema, standsAlone } from './catalog-query.ts';

const Texts = Type.Array(Type.String());

/** What the query of a kind returns for each object. Most fields are those of `Definition`. */
export const ObjectRow = Type.Object({
  oid: Type.Integer(),
  statements: Type.Optional(Texts),
  /** Further ids that its statements create. */
  also: Type.Optional(Texts),
  /** Ids that it needs, and that pg_depend does not name. */
  needs: Type.Optional(Texts),
  /** Within its kind, a lower number comes first. */
  position: Type.Optional(Type.Integer()),
  drop: Type.Optional(Texts),
  trial: Type.Optional(Texts),
  probe: Type.Optional(Type.String()),
  last: Type.Optional(Texts),
  validations: Type.Optional(Texts),
  /** It is built faster after the rows of this table than with them. */
  fasterAfter: Type.Optional(Type.Union([Type.Integer(), Type.Null()])),
});
export type ObjectRow = Static<typeof ObjectRow>;

/** A kind of object, and the query that makes its statements. The source quotes all names and values in them. */
export interface ObjectKind {
  /** The catalog to which `oid` belongs. */
  readonly catalog: string;
  /** For statements that change an object of another kind: the words before its name, such as `bounds of`. */
  readonly aspect?: string;
  readonly isOptional?: boolean;
  /** For objects that are never created: why, and what to do. */
  readonly refusal?: { readonly problem: string; readonly advice: string };
  readonly query: string;
}

/** A condition for a row of a catalog whose objects are in schemas. */
export const isOwn = (catalog: string, alias: string, schema: string): string =>
  `${inUserSchema(`${alias}.${schema}`)} AND ${standsAlone(catalog, `${alias}.oid`)}`;

/** The name of an object in statements, with its schema. */
export const identity = (catalog: string, oid: string): string =>
  `(pg_identify_object('${catalog}'::regclass, ${oid}, 0)).identity`;

/** The COLLATE clause of a column or domain, unless it has the collation of its type. */
export const collateClause = (collation: string, type: string): string =>
  `(SELECT 'COLLATE ' || ${identity('pg_collation', collation)} FROM pg_type usual
     WHERE usual.oid = ${type} AND usual.typcollation <> ${collation} AND ${collation} <> 0)`;

/** Options of a catalog as in a WITH clause; NULL without any. */
export const optionList = (options: string): string =>
  `(SELECT string_agg(format('%I = %L', option_name, option_value), ', ') FROM pg_options_to_table(${options}))`;

/** The number of tables above a partition. */
export const depthOf = (table: string): string => `(SELECT count(*) FROM pg_partition_ancestors(${table}))`;

/** The rows of pg_proc, as `called`, that an object calls and that belong to the application. */
export const calledFunctions = (catalog: string, oid: string): string =>
  `SELECT FROM pg_depend uses JOIN pg_proc called ON called.oid = uses.refobjid
    WHERE uses.classid = '${catalog}'::regclass AND uses.objid = ${oid} AND uses.refclassid = 'pg_proc'::regclass`;
