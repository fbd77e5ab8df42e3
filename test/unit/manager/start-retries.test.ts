import { pino } from 'pino';
import { expect, it, onTestFinished, vi } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { withStartRetries } from '../../../src/control/manager/start-retries.ts';

const logger = pino({ level: 'silent' });

it('a start continues when the metadata server answers again', async () => {
  vi.useFakeTimers();
  onTestFinished(() => {
    vi.useRealTimers();
  });
  let attempts = 0;
  const part = async (): Promise<string> => {
    attempts += 1;
    if (attempts < 4) throw new KlusterError('metadata', 'connect ETIMEDOUT');
    return Promise.resolve('open');
  };
  const outcome = withStartRetries(logger, part);
  await vi.runAllTimersAsync();
  expect(await outcome).toBe('open');
});

it('a start ends at once after a permanent error', async () => {
  let attempts = 0;
  const part = async (): Promise<void> => {
    attempts += 1;
    return Promise.reject(new KlusterError('configuration', 'names no server'));
  };
  await expect(withStartRetries(logger, part)).rejects.toThrow('names no server');
  expect(attempts).toBe(1);
});
