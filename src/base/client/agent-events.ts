import type { Readable } from 'node:stream';
import type { AgentEvent } from '../core/agent-protocol.ts';
import { KlusterError, errorText } from '../core/errors/kluster-error.ts';
import { isJsonObject } from '../core/json.ts';
import { whenAborted } from '../core/timing.ts';

/** In ms; without a heartbeat for this time (one is sent every 500 ms), the agent counts as unreachable. */
const silenceLimitMs = 5_000;

const eventTypes: readonly unknown[] = [
  'hello',
  'heartbeat',
  'instance',
  'removed',
] satisfies AgentEvent['type'][];

function isAgentEvent(value: unknown): value is AgentEvent {
  return isJsonObject(value) && eventTypes.includes(value['type']);
}

function parseEvent(line: string): AgentEvent | null {
  const value: unknown = JSON.parse(line);
  return isAgentEvent(value) ? value : null;
}

/** Complete lines of a UTF-8 stream. */
async function* readLines(stream: AsyncIterable<unknown>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of stream) {
    if (!(chunk instanceof Uint8Array)) throw new TypeError('the event stream is not made of bytes');
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
}

/**
 * The events of an open stream until it ends. Unknown event types of newer agents are skipped.
 * @throws KlusterError agent_unreachable when the stream breaks, ends, or has no heartbeats
 */
export async function* readEvents(
  stream: Readable,
  address: string,
  signal: AbortSignal,
): AsyncGenerator<AgentEvent> {
  const stopListening = whenAborted(signal, () => stream.destroy());
  const silence = setTimeout(() => {
    stream.destroy(new Error(`no heartbeat for ${String(silenceLimitMs)} ms`));
  }, silenceLimitMs);
  let reason = 'the agent ended it';
  try {
    for await (const line of readLines(stream)) {
      silence.refresh();
      const event = parseEvent(line);
      if (event !== null) yield event;
    }
  } catch (error) {
    reason = errorText(error);
  } finally {
    stopListening();
    clearTimeout(silence);
    stream.destroy();
  }
  throw new KlusterError('agent_unreachable', `The event stream of the agent at ${address} ended: ${reason}`);
}
