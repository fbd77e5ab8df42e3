import Type from 'typebox';
import { LaterWork } from '../later-work.ts';

/**
 * When a running move or update may switch applications, if somebody has changed this after the request. The row has the
 * id of the move.
 */
export const cutovers = new LaterWork('cut_over', Type.Object({ cutover: Type.String() }));
