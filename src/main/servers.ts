import { pino } from 'pino';
import { packageVersion } from '../base/system/package-version.ts';
import type { AgentOptions, RunningAgent } from '../control/cli/context.ts';
import type { RunningServer } from '../control/cli/serve.ts';
import { surviveLeakedFiles } from '../control/cli/leaked-files.ts';
import { keepHeapSmall } from '../control/cli/small-heap.ts';

/**
 * The code of the servers is loaded only by the commands that run them, so all other commands start quickly.
 */
export async function startManagerServer(options: { readonly home: string }): Promise<RunningServer> {
  keepHeapSmall();
  surviveLeakedFiles();
  const { startManager } = await import('./manager.ts');
  return startManager(options);
}

/** Logs to stdout, one JSON object per line. */
export async function startAgentServer(options: AgentOptions): Promise<RunningAgent> {
  keepHeapSmall();
  surviveLeakedFiles();
  const { startAgent } = await import('./agent.ts');
  return startAgent({ ...options, version: packageVersion(), logger: pino({ name: 'agent' }) });
}
