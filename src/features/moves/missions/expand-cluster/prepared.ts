import Type, { type Static } from 'typebox';
import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';

/** Whether files are copied, and not rows. */
export const isPhysical = ({ way }: ExpandPrepared): boolean => way?.kind !== 'logical';

const root = 'move_tables';
const pathOf = (key: string): string => `${root}/${key}`;

export const stepPaths = {
  root,
  define: pathOf('define'),
  copy: pathOf('copy'),
  switch: pathOf('switch'),
  image: pathOf('image'),
} as const;

/** Outputs of steps. */
export const defined = Type.Union([
  /** The `definitionDigest` of each table. */
  Type.Object({ digests: Type.Array(Type.String()) }),
  /** From earlier versions. */
  Type.Null(),
]);
export const copied = Type.Object({
  bytes: Type.Integer(),
  /** Transactions of the source that the copy includes, as a GTID set. */
  gtids: Type.String(),
  /** The copied node as `ip_port`. */
  from: Type.String(),
  /** Why rows were copied although files were intended. */
  reason: Type.Optional(Type.String()),
});
export type Copied = Static<typeof copied>;
export const switched = Type.Object({
  /** Entry in the definitions log. */
  entry: Type.Integer(),
  /** In ms; how long statements on the tables waited. */
  pauseMs: Type.Integer(),
  /** The parts of this time in ms. */
  parts: Type.Record(Type.String(), Type.Integer()),
  attempts: Type.Integer(),
});
