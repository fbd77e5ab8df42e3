import { openArchiveHandler, readArchiveHandler } from '../missions/follow/archive.ts';
import { primariesHandler } from '../missions/follow/primaries.ts';
import { applicationHandler } from '../missions/definitions/application-account.ts';
import { metadataLogHandler } from '../missions/definitions/metadata-log.ts';
import { definitionHandler } from '../missions/definitions/rejoin.ts';
import { chooseDonorHandler, confirmCopyHandler } from '../missions/copy/donor-calls.ts';
import { drillRowsHandler } from '../missions/drill/rows.ts';
import { leaveHandler } from '../missions/end/leaving.ts';
import { modifyHandler } from '../missions/keep/modify.ts';
import { keyHandlers } from '../missions/keys/new-keys.ts';
import { greetingHandler } from '../missions/pair/greeting.ts';
import type { PeerHandler } from '../missions/pair/peer-handler.ts';
import { deposeHandler } from '../missions/switch/depose.ts';
import { jobHandler } from '../missions/switch/peer-jobs.ts';
import { arrivedHandler } from '../missions/switch/return-mission.ts';
import { catchUpHandler, hurryHandler, takeOverHandler } from '../missions/switch/take-over.ts';

/** All that the secret of a pair opens. */
export const peerHandlers: readonly PeerHandler[] = [
  // Pairs.
  greetingHandler,
  modifyHandler,
  leaveHandler,
  ...keyHandlers,
  primariesHandler,
  // The metadata log.
  metadataLogHandler,
  definitionHandler,
  applicationHandler,
  // Archived logs.
  openArchiveHandler,
  readArchiveHandler,
  // Copies.
  chooseDonorHandler,
  confirmCopyHandler,
  // Switches, promotions and returns.
  hurryHandler,
  catchUpHandler,
  takeOverHandler,
  deposeHandler,
  arrivedHandler,
  jobHandler,

  // Drills.
  drillRowsHandler,
];
