import { createParser, type EventSourceMessage } from 'eventsource-parser';

/** In characters. */
const longestEvent = 8 * 1024 * 1024;

/** The server-sent events of a response until it ends. */
export async function* streamEventsOf(body: ReadableStream<Uint8Array>): AsyncGenerator<EventSourceMessage> {
  const events: EventSourceMessage[] = [];
  const parser = createParser({
    maxBufferSize: longestEvent,
    onEvent: (event) => void events.push(event),
    onError(error) {
      // The standard says to skip unknown fields.
      if (error.type === 'max-buffer-size-exceeded') throw error;
    },
  });
  const decoder = new TextDecoder();
  // Some browsers cannot iterate over a stream.
  const reader = body.getReader();
  try {
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      parser.feed(decoder.decode(chunk.value, { stream: true }));
      yield* events.splice(0);
    }
  } finally {
    await reader.cancel();
  }
}
