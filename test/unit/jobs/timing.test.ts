import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { withDeadline } from '../../../src/base/core/abort.ts';
import { retryDelayMs } from '../../../src/base/core/retry.ts';
import { isPassingFault } from '../../../src/base/engines/faults.ts';
import { mayPass } from '../../../src/features/moves/missions/expand-cluster/follower.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { EngineSqlError } from '../../../src/base/engines/sql-error.ts';
import { pause, sleep, within } from '../../../src/base/core/timing.ts';
import { runBounded } from '../../../src/control/jobs/deadline.ts';
import { repeat } from '../../../src/control/jobs/repeat.ts';
import { briefRetry, defaultRetry, forwardOnlyRetry, undoRetry } from '../../../src/control/jobs/retry.ts';

const never = new AbortController().signal;

function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_resolve, reject) => {
    signal.addEventListener('abort', () => reject(new Error('was waiting for port 57001')));
  });
}

describe('within', () => {
  it('gives the result or the error of the work, unless it takes longer', async () => {
    const work = pause(20).then(() => 7);
    expect(await within(1, work)).toBe('late');
    expect(await within(5000, work)).toBe(7);
    await expect(within(5000, Promise.reject(new Error('no answer')))).rejects.toThrow('no answer');
  });
});

describe('runBounded', () => {
  it('names the step, the deadline and the last activity', async () => {
    const bounded = runBounded({ what: 'step "x"', deadlineMs: 10, signal: never, run: untilAborted });
    await expect(bounded).rejects.toMatchObject({
      kind: 'step_deadline',
      message: 'step "x" did not end within 10 ms: was waiting for port 57001',
    });
  });

  it('rejects with the reason of an aborted signal', async () => {
    const controller = new AbortController();
    const bounded = runBounded({ what: 'x', deadlineMs: 5000, signal: controller.signal, run: untilAborted });
    const reason = new KlusterError('job_cancelled', 'cancelled');
    controller.abort(reason);
    await expect(bounded).rejects.toBe(reason);
  });

  it('abandons a run that does not react', async () => {
    const bounded = runBounded({
      what: 'x',
      deadlineMs: 5,
      noticeMs: 10,
      signal: never,
      run: () => new Promise<never>(() => undefined),
    });
    await expect(bounded).rejects.toMatchObject({
      kind: 'step_deadline',
      message: 'x did not end within 5 ms: it did not react to the stop',
    });
  });

  it('accepts a run that succeeds although it should stop', async () => {
    const controller = new AbortController();
    const bounded = runBounded({
      what: 'x',
      deadlineMs: 5000,
      signal: controller.signal,
      run: async (signal) => {
        controller.abort(new Error('stop'));
        return Promise.resolve(signal.aborted ? 'told' : 'not told');
      },
    });
    await expect(bounded).resolves.toBe('told');
  });

  it('ends what a failed run has left running', async () => {
    const left: AbortSignal[] = [];
    const bounded = runBounded({
      what: 'x',
      deadlineMs: 5000,
      signal: never,
      run: (signal) => {
        left.push(signal);
        return Promise.reject(new Error('failed'));
      },
    });
    await expect(bounded).rejects.toThrow('failed');
    expect(left.map(({ aborted }) => aborted)).toEqual([true]);
  });

  it('does not start with an aborted signal', async () => {
    let started = false;
    const signal = AbortSignal.abort(new Error('before'));
    const run = () => {
      started = true;
      return Promise.resolve();
    };
    await expect(runBounded({ what: 'x', deadlineMs: 10, signal, run })).rejects.toThrow('before');
    expect(started).toBe(false);
  });
});

describe('sleep', () => {
  it('ends with the reason of the signal', async () => {
    const controller = new AbortController();
    const sleeping = sleep(10_000, controller.signal);
    controller.abort(new Error('woken'));
    await expect(sleeping).rejects.toThrow('woken');
  });
});

describe('retryDelayMs', () => {
  it('doubles up to the maximum, and is at least half of the doubled value', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 10_000 }),
        fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
        (attempt, random) => {
          const policy = { attempts: 9, firstDelayMs: 100, maximumDelayMs: 3000 };
          const delay = retryDelayMs(policy, attempt, () => random);
          const full = Math.min(3000, 100 * 2 ** Math.min(attempt - 1, 30));
          expect(delay).toBeGreaterThanOrEqual(full / 2);
          expect(delay).toBeLessThanOrEqual(full);
        },
      ),
    );
  });

  it('keeps a job past its point of no return at work for minutes, not hours', () => {
    const total = (random: number) =>
      Array.from({ length: forwardOnlyRetry.attempts - 1 }, (_none, index) =>
        retryDelayMs(forwardOnlyRetry, index + 1, () => random),
      ).reduce((sum, delay) => sum + delay, 0);
    expect(total(0)).toBeGreaterThan(5 * 60_000);
    expect(total(1)).toBeLessThan(15 * 60_000);
  });
});

describe('undoRetry', () => {
  const policy = undoRetry(defaultRetry);

  it('waits longer for a missing agent than for other faults', () => {
    const away = new Error('x', { cause: new KlusterError('agent_unreachable', 'x') });
    expect(policy.isPassing?.(away, defaultRetry.attempts + 5)).toBe(true);
  });

  it('waits as long for a primary that is read-only after its restart', () => {
    const closed = new EngineSqlError('x', { code: undefined, errno: 1290, sqlState: 'HY000', lost: false });
    expect(policy.isPassing?.(closed, defaultRetry.attempts + 5)).toBe(true);
  });

  it('repeats other temporary faults as often as the step allows', () => {
    const slow = new KlusterError('step_deadline', 'x');
    expect(policy.isPassing?.(slow, briefRetry.attempts - 1)).toBe(true);
    expect(policy.isPassing?.(slow, briefRetry.attempts)).toBe(false);
    expect(policy.isPassing?.(new KlusterError('invalid_parameters', 'x'), 1)).toBe(false);
  });
});

describe('isPassingFault', () => {
  const sql = (fault: { errno?: number; sqlState?: string; lost?: boolean }) =>
    new EngineSqlError('x', {
      code: undefined,
      errno: fault.errno,
      sqlState: fault.sqlState,
      lost: fault.lost ?? false,
    });

  it.each([
    ['an agent that does not answer', new KlusterError('agent_unreachable', 'x'), true],
    ['a deadline', new KlusterError('step_deadline', 'x'), true],
    ['a lost connection', sql({ lost: true }), true],
    ['a member that is joining its group', sql({ errno: 3724, sqlState: 'HY000' }), true],
    ['a deadlock of MySQL', sql({ errno: 1213, sqlState: '40001' }), true],
    ['a primary that has become read-only', sql({ errno: 1290, sqlState: 'HY000' }), true],
    ['a full PostgreSQL', sql({ sqlState: '53300' }), true],
    [
      'a passing fault inside another error',
      new KlusterError('storage_install_failed', 'x', { cause: sql({ lost: true }) }),
      true,
    ],
    ['a syntax error', sql({ errno: 1064, sqlState: '42000' }), false],
    ['a refusal of an agent', new KlusterError('agent_refused', 'x'), false],
    ['a defect', new TypeError('x is not a function'), false],
    ['something thrown that is no error', 'text', false],
  ])('%s', (_name, error, passing) => {
    expect(isPassingFault(error)).toBe(passing);
  });

  it('ends with circular causes', () => {
    const one = new Error('one');
    const two = new Error('two', { cause: one });
    one.cause = two;
    expect(isPassingFault(one)).toBe(false);
  });
});

describe('repeat', () => {
  const tooLarge = 'Its log: please adjust group_replication_transaction_size_limit option';
  const sqlFault = (errno: number, sqlState: string, message = 'refused') =>
    new EngineSqlError(message, { code: undefined, errno, sqlState, lost: false });
  const quick = { attempts: 4, firstDelayMs: 1, maximumDelayMs: 2, isPassing: () => true };
  const repetition = {
    policy: quick,
    signal: never,
    isFinal: () => false,
    beforeWait: () => Promise.resolve(),
  };

  it('stops at the first success', async () => {
    let attempts = 0;
    const result = await repeat(repetition, () => {
      attempts += 1;
      return attempts < 3 ? Promise.reject(new Error('not yet')) : Promise.resolve(attempts);
    });
    expect(result).toBe(3);
  });

  it('throws the last error after all attempts', async () => {
    let attempts = 0;
    const failing = repeat(repetition, () => Promise.reject(new Error(`attempt ${String((attempts += 1))}`)));
    await expect(failing).rejects.toThrow('attempt 4');
  });

  it.each([
    ['a refused statement', sqlFault(1267, 'HY000'), 3],
    ['logs that cannot be executed', new KlusterError('log_replay_failed', 'errno: 168'), 3],
    ['a transaction above the limit of a group', sqlFault(3100, 'HY000', tooLarge), 3],
    ['a member that is not the primary of its group', sqlFault(3100, 'HY000'), 30],
    ['a server that is not the primary yet', sqlFault(1290, 'HY000'), 30],
    ['an agent that is away', new KlusterError('agent_unreachable', 'no answer'), 30],
  ])('the same error again and again: %s', async (_, error, expected) => {
    let attempts = 0;
    const failing = repeat({ ...repetition, policy: { ...quick, attempts: 30 } }, () => {
      attempts += 1;
      return Promise.reject(error);
    });
    await expect(failing).rejects.toBe(error);
    expect(attempts).toBe(expected);
  });

  const refused = new KlusterError('agent_unreachable', 'x', { cause: new Error('ECONNREFUSED') });
  const late = new DOMException('not done', 'TimeoutError');
  it.each([
    ['an agent that restarts', refused, 8],
    ['the same within another error', new KlusterError('storage_install_failed', 'x', { cause: refused }), 8],
    ['an agent that hangs', new KlusterError('agent_unreachable', 'x', { cause: late }), 3],
    ['a deadline while it waits for an agent', new KlusterError('step_deadline', 'x', { cause: refused }), 3],
    ['a deadlock', sqlFault(1213, '40001'), 3],
    ['a refusal of an agent', new KlusterError('agent_refused', 'x'), 1],
  ])('attempts of a step without a policy: %s', async (_, error, expected) => {
    let attempts = 0;
    const policy = { ...defaultRetry, firstDelayMs: 1, maximumDelayMs: 2 };
    const failing = repeat({ ...repetition, policy }, () => {
      attempts += 1;
      return Promise.reject(error);
    });
    await expect(failing).rejects.toBe(error);
    expect(attempts).toBe(expected);
  });

  it('does not repeat final or permanent errors', async () => {
    let attempts = 0;
    const attempt = () => Promise.reject(new Error(`attempt ${String((attempts += 1))}`));
    await expect(repeat({ ...repetition, isFinal: () => true }, attempt)).rejects.toThrow('attempt 1');
    const choosy = { ...quick, isPassing: () => false };
    await expect(repeat({ ...repetition, policy: choosy }, attempt)).rejects.toThrow('attempt 2');
  });
});

it('a call that misses its deadline is repeated, also by a move', async () => {
  const late = await withDeadline(1, undefined, (signal) => sleep(60_000, signal)).catch(
    (error: unknown) => error,
  );
  expect([isPassingFault(late), mayPass(late)]).toEqual([true, true]);
  expect(mayPass(new TypeError('a bug'))).toBe(false);
});
