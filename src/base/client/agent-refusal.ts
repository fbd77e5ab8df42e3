import type { ErrorName } from '../core/errors/catalogue.ts';
import { isErrorName, KlusterError } from '../core/errors/kluster-error.ts';
import { isJsonObject, type Json } from '../core/json.ts';

/** The error for an answer of an agent that is no success. */
export function agentRefusal(address: string, status: number, body: string): KlusterError {
  const said = refusalOf(body);
  if (said === null) {
    return new KlusterError(
      'agent_refused',
      `The agent at ${address} answered HTTP ${String(status)}: ${body}`,
    );
  }
  return new KlusterError(said.kind, `Agent ${address}: ${said.message}`);
}

function refusalOf(text: string): { readonly kind: ErrorName; readonly message: string } | null {
  let reply: Json;
  try {
    reply = JSON.parse(text) as Json;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
  const error = isJsonObject(reply) ? reply['error'] : undefined;
  if (!isJsonObject(error)) return null;
  const { kind, message } = error;
  return isErrorName(kind) && typeof message === 'string' ? { kind, message } : null;
}
