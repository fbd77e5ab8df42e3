import Type, { type Static, type TSchema } from 'typebox';

export const importPhases = [
  'defining',
  'copying',
  'comparing',
  'following',
  'cutting_over',
  'cut_over',
  'returning',
  'returned',
  'cancelling',
  'cancelled',
  'finishing',
  'finished',
] as const;
export type ImportPhase = (typeof importPhases)[number];

/** In these phases the source has the writes, and no switch is undecided. */
export const beforeCutOver: readonly ImportPhase[] = ['defining', 'copying', 'comparing', 'following'];

export const hasEnded = (phase: ImportPhase): boolean => phase === 'cancelled' || phase === 'finished';

export const orNull = <Schema extends TSchema>(schema: Schema) => Type.Union([schema, Type.Null()]);

/** An import in the answer of `list_imports`. Times are in ISO 8601. */
export const ImportStatus = Type.Object({
  import_id: Type.Integer(),
  cluster_id: Type.Integer(),
  database: Type.String(),
  /** Without the password. */
  source: Type.String(),
  phase: Type.Enum(importPhases),
  /** The side on which applications write; null during a switch. */
  writes: orNull(Type.Enum(['source', 'cluster'])),
  /** It cannot continue, and can only be cancelled. */
  is_stopped: Type.Boolean(),
  /** Why it has stopped, or what it waits for. */
  problem: orNull(Type.String()),
  copied_rows: Type.Number(),
  /** From the statistics of the source. */
  estimated_rows: Type.Number(),
  /** Those that the running or the last comparison has found equal. */
  compared_rows: Type.Number(),
  /** Of the side that has not the writes; null while no changes flow, or while it is unknown. */
  lag_seconds: orNull(Type.Number()),
  /** WAL of the source that is not applied yet. */
  lag_bytes: orNull(Type.Number()),
  /** WAL that the source keeps for the import. */
  slot_bytes: orNull(Type.Number()),
  slot_limit_bytes: Type.Number(),
  /** How long writes waited at the last switch. */
  pause_ms: orNull(Type.Number()),
  started_at: Type.String(),
  compared_at: orNull(Type.String()),
  cut_over_at: orNull(Type.String()),
  returned_at: orNull(Type.String()),
  ended_at: orNull(Type.String()),
});
export type ImportStatus = Static<typeof ImportStatus>;

export const ImportList = Type.Object({ imports: Type.Array(ImportStatus) });
