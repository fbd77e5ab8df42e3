import Type from 'typebox';
import { LaterWork } from '../later-work.ts';

/** Old tables after a repartition, closed for writes. The row has the id of the job that copied them. */
const FormerTables = Type.Object({
  database: Type.String(),
  tables: Type.Array(Type.Object({ schema: Type.String(), name: Type.String() })),
  /** In ms since 1970; null: only on request. */
  dropAt: Type.Union([Type.Number(), Type.Null()]),
});

/** The kind of row that consoles search for. */
export const formerTables = new LaterWork('del_table_repartition_src_table', FormerTables);

/** The memo of a row without `dropAt`. */
export const keptMemo = 'kept until somebody drops them';
