import Type from 'typebox';
import { LaterWork, type Later } from '../later-work.ts';

/**
 * Tables that were moved to another shard, while their old copies still get all changes. The row has the id
 * of the job that moved them.
 */
const WayBack = Type.Object({
  /** In ms since 1970. */
  until: Type.Number(),
  /** The decisions of the job. */
  move: Type.Unknown(),
});

export const waysBack = new LaterWork('end_way_back', WayBack);

export type WayBack = Later<{ readonly until: number; readonly move: unknown }>;
