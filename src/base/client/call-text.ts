import { errorText, toKlusterError } from '../core/errors/kluster-error.ts';
import { isJsonObject } from '../core/json.ts';

interface AgentCall {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
}

type CallOutcome = { readonly reply: unknown } | { readonly error: unknown };

const verbs = { GET: 'read', PUT: 'create', POST: 'check', DELETE: 'remove' } as const;

/** For example `stop cluster1-shard1-node1`. */
function orderOf({ method, path }: AgentCall): string {
  const [, , kind = '', name = '', action] = (path.split('?', 1)[0] ?? '').split('/').map(decodeURIComponent);
  if (kind === 'operations') {
    const verb = { GET: '', PUT: 'start ', POST: '', DELETE: 'forget ' }[method];
    return `${verb}operation ${name}`;
  }
  return kind === 'instances'
    ? `${action ?? verbs[method]} ${name}`
    : `${verbs[method]} ${kind} ${name}`.trim();
}

const secondsText = (ms: number): string => `${(ms / 1000).toFixed(ms < 10_000 ? 2 : 0)} s`;

/**
 * A call to an agent in one line, for people. Null for calls that only read, except the one that finds the end of an
 * operation.
 */
export function callText(call: AgentCall, outcome: CallOutcome, tookMs: number): string | null {
  const took = secondsText(tookMs);
  // Jobs ask all agents of a shard which of them has an operation.
  if (
    'error' in outcome &&
    call.method === 'GET' &&
    toKlusterError(outcome.error).kind === 'operation_not_found'
  )
    return null;
  if ('error' in outcome) return `${orderOf(call)}: failed after ${took}: ${errorText(outcome.error)}`;
  if (call.method !== 'GET') return `${orderOf(call)}: ${took}`;
  const { reply } = outcome;
  if (!call.path.startsWith('/v1/operations/') || !isJsonObject(reply)) return null;
  const { state } = reply;
  return state === 'done' || state === 'failed' ? `${orderOf(call)}: ${state}` : null;
}

/** Runs a call, and reports it in one line. */
export async function withReport<Reply>(
  call: AgentCall,
  report: (line: string) => void,
  send: () => Promise<Reply>,
): Promise<Reply> {
  const began = performance.now();
  const ended = (outcome: CallOutcome): void => {
    const line = callText(call, outcome, performance.now() - began);
    if (line !== null) report(line);
  };
  try {
    const reply = await send();
    ended({ reply });
    return reply;
  } catch (error) {
    ended({ error });
    throw error;
  }
}
