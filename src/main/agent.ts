import { serveAgent, type Agent, type AgentOptions } from '../agent/agent.ts';
import type { AgentFeature } from '../agent/feature.ts';
import { backupsOnAgents } from '../features/backups/agent.ts';
import { importsOnAgents } from '../features/imports/agent.ts';
import { movesOnAgents } from '../features/moves/agent.ts';
import { standbyOnAgents } from '../features/standby/agent.ts';

export const agentFeatures: readonly AgentFeature[] = [
  backupsOnAgents,
  movesOnAgents,
  importsOnAgents,
  standbyOnAgents,
];

export const startAgent = (options: AgentOptions): Promise<Agent> => serveAgent(options, agentFeatures);
