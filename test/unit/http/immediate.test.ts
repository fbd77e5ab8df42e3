import Type from 'typebox';
import { expect, onTestFinished, test, vi } from 'vitest';
import { answerImmediately } from '../../../src/control/http/immediate.ts';
import { defineImmediateJob } from '../../../src/control/jobs/immediate.ts';

test('a query that misses its deadline is reported before clients give up on the manager', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const job = defineImmediateJob<null>()({
    jobType: 'slow_query',
    aliases: [],
    touches: 'named clusters',
    summary: 'Ignores its signal',
    paras: Type.Object({}),
    example: {},
    changes: false,
    answer: () => new Promise(() => undefined),
  });
  const failed = vi.fn();
  answerImmediately(job, { services: null, paras: {}, gone: new AbortController().signal }).catch(failed);
  await vi.advanceTimersByTimeAsync(29_000);
  expect(failed).toHaveBeenCalledWith(expect.objectContaining({ kind: 'step_deadline' }));
});
