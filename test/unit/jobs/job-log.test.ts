import { expect, it } from 'vitest';
import { callText } from '../../../src/base/client/call-text.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import type { JobEvent, JobEventBody } from '../../../src/control/jobs/job-event.ts';
import { jobLines } from '../../../src/control/jobs/job-log.ts';

const step = (state: 'running' | 'done' | 'failed', attempt: number, reason: string | null = null) =>
  ({ type: 'step', path: 'a/b', title: 'b', state, attempt, reason, progress: 0 }) as const;

const job = (phase: 'queued' | 'forward' | 'ended', change: { readonly cancellable?: boolean } = {}) =>
  ({
    type: 'job',
    phase,
    status: phase === 'ended' ? 'done' : 'ongoing',
    progress: 0,
    cancelRequested: false,
    cancellable: true,
    error: null,
    ...change,
  }) as const;

it('the log of a job tells each attempt of a step, and why it was repeated', () => {
  const bodies: readonly JobEventBody[] = [
    job('queued'),
    job('forward'),
    step('running', 1),
    { type: 'line', path: 'a/b', source: '10.0.0.1', text: 'create node: 1.00 s' },
    step('running', 1, 'no answer; again in 0.2 s'),
    // The reason of the last attempt stays until the step ends.
    step('running', 2, 'no answer; again in 0.2 s'),
    { type: 'note', path: 'a/b', text: 'both nodes are on the same machine' },
    step('done', 2),
    job('forward', { cancellable: false }),
    job('ended'),
  ];
  const events = bodies.map((body, index): JobEvent => ({
    sequence: index + 1,
    at: new Date(index),
    ...body,
  }));
  expect([...jobLines(events)].map(({ path, source, text }) => [path, source, text])).toEqual([
    [null, 'manager', 'submitted'],
    [null, 'manager', 'begins'],
    ['a/b', 'manager', 'begins'],
    ['a/b', '10.0.0.1', 'create node: 1.00 s'],
    ['a/b', 'manager', 'attempt 1 has failed: no answer; again in 0.2 s'],
    ['a/b', 'manager', 'begins again, attempt 2'],
    ['a/b', 'manager', 'both nodes are on the same machine'],
    ['a/b', 'manager', 'done'],
    [null, 'manager', 'passes its point of no return'],
    [null, 'manager', 'done'],
  ]);
});

it('calls to agents become lines, except those that only read', () => {
  const put = { method: 'PUT', path: '/v1/instances/cluster1-comp1' } as const;
  expect(callText(put, { reply: {} }, 1234)).toBe('create cluster1-comp1: 1.23 s');
  expect(callText({ method: 'POST', path: `${put.path}/stop` }, { error: new Error('busy') }, 20_000)).toBe(
    'stop cluster1-comp1: failed after 20 s: busy',
  );
  expect(callText({ method: 'GET', path: put.path }, { reply: { state: 'running' } }, 1)).toBeNull();
  const operation = { method: 'GET', path: '/v1/operations/job7%3Acopy' } as const;
  expect(callText(operation, { reply: { state: 'running' } }, 1)).toBeNull();
  expect(callText(operation, { error: new KlusterError('operation_not_found', 'none') }, 1)).toBeNull();
  expect(callText(operation, { reply: { state: 'done' } }, 1)).toBe('operation job7:copy: done');
});
