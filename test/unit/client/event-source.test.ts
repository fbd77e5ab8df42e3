import { expect, it } from 'vitest';
import { streamEventsOf } from '../../../src/base/client/event-source.ts';

async function eventsOf(chunks: readonly Uint8Array[]): Promise<readonly unknown[]> {
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      for (const chunk of chunks) controller.enqueue(chunk);
      controller.close();
    },
  });
  const events: unknown[] = [];
  for await (const { event, data } of streamEventsOf(body)) events.push([event, data]);
  return events;
}

it('reads events that arrive byte by byte, and skips comments, unknown fields and a cut event', async () => {
  const text = ': alive\n\nevent: step\r\nnew: 1\ndata: 分\ndata: b\n\nevent: end\ndata: {}\n\ndata: cut';
  const bytes = [...Buffer.from(text)].map((byte) => Uint8Array.of(byte));
  expect(await eventsOf(bytes)).toEqual([
    ['step', '分\nb'],
    ['end', '{}'],
  ]);
});

it('refuses an event without an end', async () => {
  await expect(eventsOf([Buffer.from('data: '), Buffer.alloc(9 * 1024 * 1024, 'x')])).rejects.toThrow(
    /buffer/i,
  );
});
