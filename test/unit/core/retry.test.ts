import { expect, it } from 'vitest';
import { fixedDelay, retry } from '../../../src/base/core/retry.ts';
import { isLastingFault, isRefusal, isResumable } from '../../../src/base/engines/faults.ts';
import { sqlError } from '../../../src/base/engines/sql-error.ts';
import { patiently } from '../../../src/features/imports/agent/rows/rows-run.ts';

const always = { ...fixedDelay(0), signal: new AbortController().signal, when: () => true };
const fail = (number: number) => Promise.reject(new Error(`attempt ${String(number)}`));

it('ends with the last error at each of its limits', async () => {
  await expect(retry({ ...always, attempts: 3 }, fail)).rejects.toThrow('attempt 3');
  await expect(retry({ ...always, when: (_, failures) => failures < 2 }, fail)).rejects.toThrow('attempt 2');
  const deadlines = [Infinity, Infinity, Infinity];
  await expect(retry({ ...always, deadline: () => deadlines.pop() ?? 0 }, fail)).rejects.toThrow('attempt 4');
});

it('announces no wait after an abort', async () => {
  const waits: unknown[] = [];
  const signal = AbortSignal.abort(new Error('cancelled'));
  await expect(
    retry({ ...always, signal, beforeWait: (error) => void waits.push(error) }, fail),
  ).rejects.toThrow('cancelled');
  expect(waits).toEqual([]);
});

it.each([
  ['3D000', false],
  ['3F000', false],
  ['54000', false],
  ['23505', false],
  ['P0001', false],
  ['40001', true],
  ['57P01', true],
  ['55P03', true],
  ['25006', true],
])('jobs and copies agree about SQLSTATE %s', (code, goesOn) => {
  const error = sqlError('server', 'copy', Object.assign(new Error('failed'), { code }));
  expect([isResumable(error), isLastingFault(error)]).toEqual([goesOn, !goesOn]);
});

it('a missing privilege ends a copy', () => {
  const error = sqlError(
    'server',
    'copy',
    Object.assign(new Error('denied'), { sqlState: '42000', errno: 1142 }),
  );
  expect([isResumable(error), isRefusal(error)]).toEqual([false, true]);
});

it('a wrapped error of data is no refusal, so the way back of an import copies the table again', () => {
  const cause = sqlError('server', 'copy', Object.assign(new Error('unknown label'), { code: '22P02' }));
  expect([isRefusal(cause), isRefusal(new Error('row not found', { cause }))]).toEqual([true, false]);
});

it('a cancelled import ends with the reason of the cancel', async () => {
  const run = { signal: AbortSignal.abort(new Error('cancelled')), report: () => undefined };
  await expect(patiently(run, () => fail(1))).rejects.toThrow('cancelled');
});
