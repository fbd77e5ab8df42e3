import { getEventListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { anyAborted, linkedSignal, withDeadline } from '../../../src/base/core/abort.ts';

const never = new Promise<never>(() => undefined);

describe('deadlines', () => {
  it('ends the wait for work that ignores its signal', async () => {
    await expect(withDeadline(20, undefined, () => never)).rejects.toThrow('not done within 20 ms');
  });

  it("rejects with the parent's reason if the parent is aborted first", async () => {
    const parent = new AbortController();
    const reason = new Error('enough');
    const waiting = withDeadline(10_000, parent.signal, () => never);
    parent.abort(reason);
    await expect(waiting).rejects.toBe(reason);
    await expect(withDeadline(10_000, parent.signal, () => Promise.resolve(1))).rejects.toBe(reason);
  });

  it('allows many listeners without a warning about a leak', async () => {
    const warnings: Error[] = [];
    const take = (warning: Error) => warnings.push(warning);
    process.on('warning', take);
    const some = (signal: AbortSignal) => withDeadline(10_000, signal, () => sleep(1));
    await withDeadline(10_000, undefined, (signal) =>
      Promise.all(Array.from({ length: 20 }, () => some(signal))),
    );
    // Unhandled rejections are reported on the next tick.
    await sleep(1);
    process.off('warning', take);
    expect(warnings).toEqual([]);
  });

  it('leaves no listeners behind', async () => {
    const parent = new AbortController();
    let inner: AbortSignal | undefined;
    await withDeadline(10_000, parent.signal, (signal) => {
      inner = signal;
      return Promise.resolve();
    });
    parent.abort();
    expect(inner?.aborted).toBe(false);
  });

  it('is linked to several parents until its release', () => {
    const [first, second] = [new AbortController(), new AbortController()];
    const linked = linkedSignal(first.signal, second.signal);
    const released = linkedSignal(first.signal, second.signal);
    released.release();
    second.abort(new Error('second'));
    expect(linked.signal.reason).toEqual(new Error('second'));
    expect(released.signal.aborted).toBe(false);
    expect(linkedSignal(first.signal, second.signal).signal.aborted).toBe(true);
  });
});

it.each(['before', 'during'])(
  'ends the wait for signals when one is aborted %s it, and leaves no listener',
  async (when) => {
    const [first, other] = [new AbortController(), new AbortController()];
    if (when === 'before') first.abort();
    const waiting = anyAborted(first.signal, other.signal);
    first.abort();
    await waiting;
    expect(getEventListeners(other.signal, 'abort')).toEqual([]);
  },
);
