import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { quoteIdentifier, quoteText } from '../../../../../base/engines/postgres/quote.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { FormerState } from './database-state.ts';
import { targetDatabase, type Target } from './target-session.ts';

// How far the definitions are is the comment of an empty schema. It changes in the transaction that creates a definition,
// and reaches all compute nodes with it. The schema also shows that the database belongs to the import.

/** The number of steps that are done in each part. `former`: null if the import has created the database. */
const Progress = Type.Object({
  early: Type.Integer(),
  late: Type.Integer(),
  last: Type.Integer(),
  former: Type.Union([FormerState, Type.Null()]),
});
type Progress = Static<typeof Progress>;

const schemaOf = ({ name }: Pick<Target, 'name'>): string => `${name}_defined`;

export const progressStatement = (target: Target, progress: Progress): string =>
  `COMMENT ON SCHEMA ${quoteIdentifier(schemaOf(target))} IS ${quoteText(JSON.stringify(progress))}`;

export const startStatements = (target: Target, former: FormerState | null): readonly string[] => [
  `CREATE SCHEMA ${quoteIdentifier(schemaOf(target))}`,
  progressStatement(target, { early: 0, late: 0, last: 0, former }),
];

export const endStatement = (target: Target): string =>
  `DROP SCHEMA IF EXISTS ${quoteIdentifier(schemaOf(target))}`;

/** Null before the start and after the end. */
export async function readProgress(
  session: SqlSession,
  target: Pick<Target, 'name'>,
): Promise<Progress | null> {
  const [row] = await session.rows(
    "SELECT obj_description(oid, 'pg_namespace') AS progress FROM pg_namespace WHERE nspname = $1",
    [schemaOf(target)],
  );
  return row === undefined ? null : Value.Parse(Progress, JSON.parse(textOf(row, 'progress')));
}

/** @throws KlusterError import_definition_refused */
export async function requireProgress(session: SqlSession, target: Target): Promise<Progress> {
  const progress = await readProgress(session, target);
  if (progress !== null) return progress;
  throw new KlusterError(
    'import_definition_refused',
    `database ${targetDatabase(target)} does not belong to this import any more`,
  );
}
