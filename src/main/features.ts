import type { Feature } from '../control/cli/feature.ts';
import { activityFeature } from '../features/activity/feature.ts';
import { backupsFeature } from '../features/backups/feature.ts';
import { fleetFileFeature } from '../features/fleet-file/feature.ts';
import { importsFeature } from '../features/imports/feature.ts';
import { indexesFeature } from '../features/indexes/feature.ts';
import { machinesFeature } from '../features/machines/feature.ts';
import { movesFeature } from '../features/moves/feature.ts';
import { rotationFeature } from '../features/rotation/feature.ts';
import { standbyFeature } from '../features/standby/feature.ts';

/** What they add to agents is listed in `agent.ts`, which commands do not load. */
export const features: readonly Feature[] = [
  rotationFeature,
  backupsFeature,
  movesFeature,
  indexesFeature,
  importsFeature,
  standbyFeature,
  activityFeature,
  machinesFeature,
  fleetFileFeature,
];
