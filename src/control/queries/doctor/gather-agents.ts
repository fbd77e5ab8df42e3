import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { Machine } from '../../../base/core/model.ts';
import type { Services } from '../../jobs/services.ts';
import type { AgentFacts } from './facts.ts';
import { mapParallel } from './map-parallel.ts';

const deadlineMs = 4000;

function baseDirectories({ datadir, logdir, walLogDir, compDatadir }: Machine): readonly string[] {
  return [...datadir, ...logdir, ...walLogDir, ...compDatadir];
}

async function ask(
  { agents }: Services,
  machines: readonly [Machine, ...Machine[]],
  signal: AbortSignal,
): Promise<AgentFacts> {
  const [machine] = machines;
  const { hostaddr } = machine;
  const agent = agents.of(machine);
  const options = { signal, deadlineMs };
  try {
    const paths = [...new Set(machines.flatMap((machine) => baseDirectories(machine)))];
    // Unknown directories are read first, so that an instance that is created in between is not reported.
    const strays = await agent.strays(paths, options);
    const instances = await agent.instances(options);
    const { engines } = await agent.about(options);
    return { hostaddr, answer: { instances, strays, engines }, failure: null, obeysAnother: false };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    return { hostaddr, answer: null, failure: error.message, obeysAnother: error.kind === 'stale_epoch' };
  }
}

/** The reports of all agents about their instances, and about unknown directories and processes. */
export function gatherAgents(
  services: Services,
  machines: readonly Machine[],
  signal: AbortSignal,
): Promise<readonly AgentFacts[]> {
  const byHost = [...Map.groupBy(machines, ({ hostaddr }) => hostaddr).values()];
  return mapParallel(byHost, async ([first, ...others]) => {
    if (first === undefined) throw new RangeError('a host without a machine');
    return ask(services, [first, ...others], signal);
  });
}
