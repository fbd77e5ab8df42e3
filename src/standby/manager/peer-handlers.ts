import { primariesHandler } from '../missions/follow/primaries.ts';
import { greetingHandler } from '../missions/pair/greeting.ts';
import type { PeerHandler } from '../missions/pair/peer-handler.ts';

/** All that the secret of a pair opens. */
export const peerHandlers: readonly PeerHandler[] = [
  // Pairs.
  greetingHandler,
  primariesHandler,
  // The metadata log.

  // Copies.

  // Switches, promotions and returns.

  // Status.
];
