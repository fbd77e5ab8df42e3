import { withDeadline } from '../core/abort.ts';
import { KlusterError, errorText } from '../core/errors/kluster-error.ts';
import { isJsonObject } from '../core/json.ts';
import type { HostPort } from '../core/model.ts';
import { signRequest } from '../core/trust/request-signature.ts';

export interface AgentRegistration {
  /** URL of a manager. */
  readonly manager: string;
  /** The key that the agent's machine shares with the managers. */
  readonly key: string;
  /** Address at which managers reach the agent. */
  readonly agent: HostPort;
}

const path = '/api/v1/agents';
const deadlineMs = 5000;
const firstEpoch = 1;

/**
 * Registers an agent with a manager.
 * @returns an encrypted list of who may read its metrics; null from an older manager
 * @throws KlusterError manager_unreachable when the manager does not answer or does not lead; unauthorized
 * when the key is not the one of this machine
 */
export async function registerAgent(
  registration: AgentRegistration,
  signal: AbortSignal,
): Promise<string | null> {
  const url = new URL(path, registration.manager);
  const { hostaddr, port } = registration.agent;
  const body = JSON.stringify({ hostaddr, port });
  // An agent has no epoch, but the signature requires one.
  const signature = signRequest(
    registration.key,
    { method: 'POST', path, target: url.host, body },
    firstEpoch,
  );
  let response: Response;
  let text: string;
  try {
    ({ response, text } = await withDeadline(deadlineMs, signal, async (bounded) => {
      const headers = { ...signature, 'content-type': 'application/json' };
      const reply = await fetch(url, { method: 'POST', headers, body, redirect: 'error', signal: bounded });
      return { response: reply, text: await reply.text() };
    }));
  } catch (error) {
    signal.throwIfAborted();
    throw new KlusterError('manager_unreachable', `The manager at ${url.origin}: ${errorText(error)}`);
  }
  if (response.ok) {
    const answer: unknown = JSON.parse(text);
    const readers = isJsonObject(answer) ? answer['sealed_readers'] : undefined;
    return typeof readers === 'string' ? readers : null;
  }
  const kind = response.status === 401 ? 'unauthorized' : 'manager_unreachable';
  throw new KlusterError(kind, `The manager at ${url.origin} answered ${String(response.status)}: ${text}`);
}
