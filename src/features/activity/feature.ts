import type { Feature } from '../../control/cli/feature.ts';
import { addSessionsCommands } from './cli/commands/sessions.ts';
import { addStatementsCommand } from './cli/commands/statements.ts';
import { addActivityRoutes } from './http/routes.ts';
import { collectActivity } from './manager/collect-activity.ts';
import { clusterActivity } from './queries/cluster-activity.ts';

export const activityFeature: Feature = {
  heading: 'Monitor',
  routes: [
    (rest, server) => addActivityRoutes(rest, { ...server, activity: clusterActivity(server.services) }),
  ],
  diagnostics: [collectActivity],
  commands: [addStatementsCommand, addSessionsCommands],
};
