import { randomUUID } from 'node:crypto';
import type { OperationProgress, OperationRequest, OperationView } from '../core/agent-protocol.ts';
import { fromReport, KlusterError } from '../core/errors/kluster-error.ts';
import type { Json } from '../core/json.ts';
import { fixedDelay, retry } from '../core/retry.ts';
import { doubledDelayMs, sleep } from '../core/timing.ts';
import type { AgentClient, CallOptions } from './agent.ts';
import { trackProgress } from '../core/progress.ts';

/** Runs operations: an agent, or the manager for its own metadata server. */
export type OperationHost = Pick<
  AgentClient,
  'beginOperation' | 'operation' | 'removeOperation' | 'seal' | 'unseal'
>;

export interface Operation extends OperationRequest {
  /** Identifies the operation on its machine. A repeated call with the same key does not run it again. */
  readonly key: string;
  /** Called at least twice a second with the progress. */
  readonly onProgress?: (progress: OperationProgress) => void;
}

const pollMs = 500;
/** Many operations are short, and jobs consist of several. */
const polling = { firstDelayMs: 25, maximumDelayMs: pollMs };
/** In ms; enough for the restart of an agent. */
const patienceMs = 60_000;

/**
 * Runs long work on a machine and returns its result. A restarted agent continues the operation. After an
 * abort the operation keeps running, and a later call with the same key finds it.
 * @throws KlusterError of the operation, or agent_unreachable after a minute without an answer
 */
export async function runOperation(
  host: OperationHost,
  { key, kind, request, onProgress }: Operation,
  signal: AbortSignal,
): Promise<Json> {
  let view = await host.beginOperation(key, { kind, request }, { signal });
  const reached = trackProgress(signal);
  const isRepeating = watchRestarts();
  for (let looks = 1; view.state === 'running'; looks += 1) {
    if (!isRepeating(view)) {
      reached(view.advances ?? view.progress?.done ?? 0);
      if (view.progress !== null) onProgress?.(view.progress);
    }
    const waitMs = doubledDelayMs(polling, looks);
    const nextAt = performance.now() + waitMs;
    view = await whileAgentRestarts(() => host.operation(key, { signal, waitMs }), { signal });
    // Agents of earlier versions and other managers answer at once.
    if (view.state === 'running') await sleep(Math.max(0, nextAt - performance.now()), signal);
  }
  if (view.error === null) return view.result;
  throw fromReport(view.error);
}

/** The error with which an operation has ended; null if it has none, or is unknown. `runOperation` would begin it again. */
export async function failureOf(
  host: OperationHost,
  key: string,
  signal: AbortSignal,
): Promise<Error | null> {
  try {
    const { error } = await host.operation(key, { signal });
    return error === null ? null : fromReport(error);
  } catch (error) {
    if (error instanceof KlusterError && error.kind === 'operation_not_found') return null;
    throw error;
  }
}

const mostRestarts = 3;

/** The returned function tells whether the agent has begun the work again and again without getting further. That is no progress. */
function watchRestarts(): (view: OperationView) => boolean {
  let [last, furthest, restarts] = [0, 0, 0];
  return ({ advances = 0 }) => {
    if (advances < last) restarts += 1;
    if (advances > furthest) [furthest, restarts] = [advances, 0];
    last = advances;
    return restarts > mostRestarts;
  };
}

/**
 * Runs a short operation that can be repeated, and deletes its record.
 * @param name prefix of the key
 */
export async function runOnce(
  host: OperationHost,
  { name, kind, request }: OperationRequest & { readonly name: string },
  signal: AbortSignal,
): Promise<Json> {
  const key = `${name.slice(0, 100)}-${randomUUID()}`;
  try {
    return await runOperation(host, { key, kind, request }, signal);
  } finally {
    await host.removeOperation(key);
  }
}

async function whileAgentRestarts(
  ask: () => Promise<OperationView>,
  { signal }: Required<Pick<CallOptions, 'signal'>>,
): Promise<OperationView> {
  const deadline = performance.now() + patienceMs;
  const when = (error: unknown): boolean =>
    error instanceof KlusterError && error.kind === 'agent_unreachable';
  return retry({ ...fixedDelay(pollMs), signal, deadline: () => deadline, when }, ask);
}
