import Type from 'typebox';
import { LaterWork } from '../later-work.ts';

/** Running moves that somebody has paused. The row has the id of the move, and is done when the move goes on. */
export const pausedMoves = new LaterWork('paused_move', Type.Object({}));
