import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { OwnLag } from '../../../src/agent/operations/copy-pace.ts';
import { restMs } from '../../../src/base/changes/pipeline/pace.ts';
import { replicationChannel } from '../../../src/base/engines/mysql/replication/channel.ts';

it('a copy of table files rests to keep its limit, and longer while the replica is behind', () => {
  const state = { bytesPerSecond: null, pieceBytes: 100, pieceMs: 60, lag: 0 };
  expect(restMs(state)).toBe(0);
  expect(restMs({ ...state, bytesPerSecond: 1000 })).toBe(40);
  expect(restMs({ ...state, lag: 7 })).toBe(180);
  expect(restMs({ ...state, lag: 7, bytesPerSecond: 1000 })).toBe(180);
  expect(restMs({ ...state, lag: 7, bytesPerSecond: 100 })).toBe(940);
});

describe('the lag of the replica that gets the files', () => {
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['performance'] });
  });
  afterEach(() => {
    vi.useRealTimers();
  });

  it('is the last known one while the server does not answer', async () => {
    const answers = [['9'], [], ['0']];
    const rows = () => {
      const [waiting] = answers.shift() ?? [];
      if (waiting === undefined) return Promise.reject(new Error('no answer in time'));
      const threads = { channel: replicationChannel, receiver: 'ON', applier: 'ON' };
      return Promise.resolve([{ ...threads, caught_up: 0, waiting }]);
    };
    const unused = () => Promise.reject(new Error('not expected'));
    const lag = new OwnLag({ ask: (work) => work({ rows, query: unused, execute: unused }) });
    const read = () => {
      vi.advanceTimersByTime(2000);
      return lag.read(AbortSignal.timeout(10_000));
    };
    expect([await read(), await read(), await read()]).toEqual([9, 9, 0]);
  });
});
