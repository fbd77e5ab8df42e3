import Type, { type Static } from 'typebox';
import { databaseArgument } from '../../../../base/engines/postgres/quote.ts';
import { ownRoleOption } from '../../../../base/engines/postgres/session-settings.ts';

/** A database of a compute node. */
export const ComputeDatabase = Type.Object({
  hostaddr: Type.String(),
  port: Type.Integer(),
  user: Type.String(),
  database: Type.String(),
});
export type ComputeDatabase = Static<typeof ComputeDatabase>;

export const SelectedTable = Type.Object({
  schema: Type.String(),
  table: Type.String(),
  hasRows: Type.Boolean(),
});
export type SelectedTable = Static<typeof SelectedTable>;

/** What pg_dump reads: a table, a schema, or a database. */
export const Selection = {
  schema: Type.Union([Type.String(), Type.Null()]),
  table: Type.Union([Type.String(), Type.Null()]),
  /** All these tables, including partitions. */
  tables: Type.Array(SelectedTable),
};
export type Selected = Static<Type.TObject<typeof Selection>>;

/** Options of pg_dump and psql for a connection. The password is in the environment. */
export const connectionOptions = ({ hostaddr, port, user, database }: ComputeDatabase): readonly string[] => [
  `--host=${hostaddr}`,
  `--port=${String(port)}`,
  `--username=${user}`,
  `--dbname=${databaseArgument(database)}`,
  '--no-password',
];

/** In quotes, because pg_dump treats unquoted names as patterns. */
const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;

export const patternOf = ({ schema, table }: SelectedTable): string => `${quoted(schema)}.${quoted(table)}`;

export function selectionOptions({ schema, table, tables }: Selected): readonly string[] {
  if (schema === null) return [];
  if (table === null) return [`--schema=${quoted(schema)}`];
  // Each partition is listed too, because pg_dump exports a table without its partitions.
  return tables.map((one) => `--table=${patternOf(one)}`);
}

/** The environment of pg_dump. Compute nodes refuse dumps without the rows if the program has its usual name. */
export const dumpEnvironment = (password: string) => ({
  PGPASSWORD: password,
  PGOPTIONS: ownRoleOption,
  PGAPPNAME: 'pg_dump of kluster',
});
