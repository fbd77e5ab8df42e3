import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';

/** What the check says about one thing. */
export const Finding = Type.Object({
  /** An error prevents the import. A warning names something that will differ. A note needs nothing. */
  severity: Type.Enum(['error', 'warning', 'note']),
  topic: Type.Enum(['setting', 'right', 'target', 'role', 'definition', 'value', 'placement']),
  /** Such as `table public.orders`. `leaveOut` takes these names. */
  object: Type.String(),
  problem: Type.String(),
  advice: Type.String(),
  /** What `problem` hides. */
  user_values: Type.Optional(Type.Array(Type.String())),
});
export type Finding = Static<typeof Finding>;

/** What the user has decided. Tables are named as `table` or `schema.table`, with the quotes of SQL. */
export const ImportChoices = Type.Object({
  distribute: Type.Array(Type.Object({ table: Type.String(), by: Type.Array(Type.String()) })),
  mirror: Type.Array(Type.String()),
  /** Objects that stay behind, as findings name them. */
  leaveOut: Type.Array(Type.String()),
  /** Instead of that of the source: a name of the C library, or `icu:` and one of ICU. */
  locale: Type.Optional(Type.String()),
});
export type ImportChoices = Static<typeof ImportChoices>;

export const noChoices: ImportChoices = { distribute: [], mirror: [], leaveOut: [] };

/** The result of the check, for users. */
export const CheckReport = Type.Object({
  /** Errors come first. */
  findings: Type.Array(Finding),
  /** The largest comes first. Partitions count for their table. `rows` is an estimate; `placement` is a text for people. */
  tables: Type.Array(
    Type.Object({
      name: Type.String(),
      bytes: Type.Number(),
      rows: Type.Number(),
      placement: Type.String(),
    }),
  ),
  definitions: Type.Integer(),
  bytes: Type.Number(),
  rows: Type.Number(),
  /** A rough estimate for definitions and rows. */
  seconds: Type.Number(),
});
export type CheckReport = Static<typeof CheckReport>;

const shownErrors = 20;

/** @throws KlusterError import_target_not_empty or import_obstacles, if a finding is an error */
export function throwIfObstacles(findings: readonly Finding[]): void {
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (errors.length === 0) return;
  const lines = errors
    .slice(0, shownErrors)
    .map(({ object, problem, advice }) => `${object}: ${problem} ${advice}`);
  if (errors.length > shownErrors)
    lines.push(`--dry-run lists ${String(errors.length - shownErrors)} more obstacles.`);
  const isTarget = errors.every(({ topic }) => topic === 'target');
  const userValues = errors.slice(0, shownErrors).flatMap(({ user_values: values = [] }) => values);
  throw new KlusterError(isTarget ? 'import_target_not_empty' : 'import_obstacles', lines.join('\n'), {
    userValues,
  });
}
