import { pino } from 'pino';
import { packageVersion } from '../system/package-version.ts';
import type { AgentOptions, RunningAgent } from './context.ts';
import type { RunningServer } from './serve.ts';
import { keepHeapSmall } from './small-heap.ts';

/**
 * The code of the servers is loaded only by the commands that run them, so all other commands start quickly.
 */
export async function startManagerServer(options: { readonly home: string }): Promise<RunningServer> {
  keepHeapSmall();
  const { startManager } = await import('../manager/start.ts');
  return startManager(options);
}

/** Logs to stdout, one JSON object per line. */
export async function startAgentServer(options: AgentOptions): Promise<RunningAgent> {
  keepHeapSmall();
  const { startAgent } = await import('../agent/agent.ts');
  return startAgent({ ...options, version: packageVersion(), logger: pino({ name: 'agent' }) });
}
