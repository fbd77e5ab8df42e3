import type { Feature } from '../../control/cli/feature.ts';
import { addFleetCommands } from './cli/commands.ts';
import { applyFleet } from './missions/apply-fleet.ts';
import { exportFleet } from './queries/export-fleet.ts';

export const fleetFileFeature: Feature = {
  heading: 'Settings',
  missions: [applyFleet],
  immediateJobs: [exportFleet],
  commands: [addFleetCommands],
  unlisted: [applyFleet, exportFleet],
};
