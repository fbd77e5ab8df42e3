import { serveManager, type Manager, type ManagerOptions } from '../control/manager/start.ts';
import { readPast } from '../features/backups/manager/metadata/read-past.ts';
import { answerPeer } from '../features/standby/manager/answer-peer.ts';
import { agentFeatures } from './agent.ts';
import { features } from './features.ts';
import { jobTypes } from './job-types.ts';

export const startManager = (options: ManagerOptions): Promise<Manager> =>
  serveManager(options, {
    features,
    jobTypes,
    // Only a manager can read past metadata.
    agentFeatures: [...agentFeatures, { operations: [readPast] }],
    answerPeer,
  });
