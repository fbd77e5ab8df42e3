import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { jobId, type JobId } from '../../../src/base/core/ids.ts';
import { backupLock } from '../../../src/base/core/backups/lock.ts';
import { LockQueue, noSharing } from '../../../src/control/jobs/lock-queue.ts';

interface ModelJob {
  readonly id: JobId;
  readonly locks: ReadonlySet<string>;
  begun: boolean;
}

const backup = backupLock(7);

/** The rule in its simplest form, without optimization. */
function mayBegin(job: ModelJob, all: readonly ModelJob[]): boolean {
  const before = (one: ModelJob, lock: string): readonly ModelJob[] =>
    all.filter((other) => other !== one && other.locks.has(lock) && (other.begun || other.id < one.id));
  const isPassed = (one: ModelJob): boolean =>
    !one.begun && [...one.locks].some((lock) => lock !== backup && before(one, lock).length > 0);
  return [...job.locks].every((lock) =>
    before(job, lock).every((other) => lock === backup && job.locks.size === 1 && isPassed(other)),
  );
}

type Action =
  | { readonly do: 'add'; readonly locks: readonly string[]; readonly skip: number }
  | { readonly do: 'begin' | 'end'; readonly choice: number };

const action: fc.Arbitrary<Action> = fc.oneof(
  fc.record({
    do: fc.constant('add' as const),
    locks: fc.uniqueArray(fc.constantFrom('a', 'b', 'c', backup), { maxLength: 3 }),
    skip: fc.integer({ min: 0, max: 2 }),
  }),
  fc.record({ do: fc.constantFrom('begin' as const, 'end' as const), choice: fc.nat(20) }),
);

class Harness {
  readonly queue = new LockQueue();
  jobs: ModelJob[] = [];
  #nextId = 1;

  apply(step: Action): void {
    if (step.do === 'add') this.#add(step.locks, step.skip);
    else if (step.do === 'begin') this.#begin(step.choice);
    else this.#end(step.choice);
    this.#check();
  }

  /** The queue may get jobs in another order than that of their ids. */
  #add(locks: readonly string[], skip: number): void {
    const id = jobId(this.#nextId + skip);
    if (this.jobs.some((job) => job.id === id)) return;
    this.#nextId += 1;
    this.queue.add(id, locks, false);
    this.jobs.push({ id, locks: new Set(locks), begun: false });
  }

  #begin(choice: number): void {
    const able = this.jobs.filter((job) => !job.begun && this.queue.waitingFor(job.id).length === 0);
    const job = able[choice % Math.max(1, able.length)];
    if (job === undefined) return;
    this.queue.begin(job.id);
    job.begun = true;
  }

  #end(choice: number): void {
    const job = this.jobs[choice % Math.max(1, this.jobs.length)];
    if (job === undefined) return;
    const rest = this.jobs.filter((other) => other !== job);
    const couldNot = rest.filter((other) => !other.begun && !mayBegin(other, this.jobs));
    const told = this.queue.remove(job.id);
    this.jobs = rest;
    // Jobs that can start because of this end must be reported.
    for (const other of couldNot) if (mayBegin(other, rest)) expect(told).toContain(other.id);
    expect(told).toEqual(told.toSorted((one, two) => one - two));
  }

  #check(): void {
    for (const job of this.jobs) {
      if (job.begun) continue;
      const waiting = this.queue.waitingFor(job.id);
      expect(waiting.length === 0).toBe(mayBegin(job, this.jobs));
      for (const { lock, job: holder } of waiting) {
        expect(job.locks).toContain(lock);
        expect(this.jobs.find(({ id }) => id === holder)?.locks).toContain(lock);
      }
    }
    const begun = this.jobs.filter((job) => job.begun);
    for (const one of begun) {
      for (const two of begun) {
        if (one !== two) expect([...one.locks].filter((lock) => two.locks.has(lock))).toEqual([]);
      }
    }
    // There is no deadlock: if no job is running, one can start.
    if (begun.length === 0 && this.jobs.length > 0) {
      expect(this.jobs.some((job) => this.queue.waitingFor(job.id).length === 0)).toBe(true);
    }
  }
}

describe('LockQueue', () => {
  it('follows its rule for any sequence of submissions, starts and ends', async () => {
    await fc.assert(
      fc.property(fc.array(action, { maxLength: 40 }), (actions) => {
        const harness = new Harness();
        for (const step of actions) harness.apply(step);
      }),
      { numRuns: 300 },
    );
  });

  it('lets neither a routine job nor a backup pass a job that waits only for a backup', () => {
    const queue = new LockQueue();
    queue.add(jobId(1), [backup], true);
    queue.add(jobId(2), ['cluster:7', backup], false);
    queue.add(jobId(3), ['cluster:7'], false);
    queue.add(jobId(4), [backup], false);
    expect(queue.waitingFor(jobId(3))).toEqual([{ lock: 'cluster:7', job: 2 }]);
    queue.remove(jobId(1));
    expect(queue.waitingFor(jobId(4))).toEqual([{ lock: backup, job: 2 }]);
  });

  it('lets repairs start one by one while a job allows it, also before other waiting jobs', () => {
    const queue = new LockQueue();
    const [move, other, repair, next] = [jobId(1), jobId(2), jobId(3), jobId(4)];
    queue.add(move, ['cluster:7', backup], true);
    queue.add(other, ['cluster:7'], false);
    queue.add(repair, ['cluster:7'], false, { priority: 'repair' });
    queue.add(next, ['cluster:7'], false, { priority: 'repair' });
    const holders = () => [other, repair, next].map((job) => queue.waitingFor(job)[0]?.job ?? null);
    expect(holders()).toEqual([move, move, move]);
    queue.share(move, { repairs: true, backups: true });
    expect(holders()).toEqual([move, null, repair]);
    queue.begin(repair);
    queue.share(move, noSharing);
    expect(queue.neighbours(move, { begun: true })).toEqual([repair]);
    queue.remove(repair);
    expect(queue.waitingFor(next)).toEqual([{ lock: 'cluster:7', job: move }]);
  });

  it('lets a backup start while a move allows repairs, and the next move waits for it', () => {
    const queue = new LockQueue();
    const [move, next, daily] = [jobId(1), jobId(2), jobId(3)];
    queue.add(move, ['cluster:7', backup], true);
    queue.add(next, ['cluster:7', backup], false);
    queue.add(daily, [backup], false);
    expect(queue.waitingFor(daily)).toEqual([{ lock: backup, job: move }]);
    queue.share(move, { repairs: true, backups: true });
    expect(queue.waitingFor(daily)).toEqual([]);
    queue.begin(daily);
    queue.remove(move);
    expect(queue.waitingFor(next)).toEqual([{ lock: backup, job: daily }]);
  });

  it('keeps out the repairs that may touch an excepted shard, and tells the holder about the others', () => {
    const queue = new LockQueue();
    const move = jobId(1);
    queue.add(move, ['cluster:7', backup], true);
    for (const [index, shard] of [2, 2, 1].entries())
      queue.add(jobId(2 + index), ['cluster:7'], false, { priority: 'repair', shard });
    queue.add(jobId(5), [backup], false);
    queue.share(move, { repairs: true, exceptShards: [2], backups: false });
    expect([2, 3, 4, 5].filter((id) => queue.waitingFor(jobId(id)).length === 0)).toEqual([4]);
    queue.begin(jobId(4));
    expect(queue.guests(move)).toEqual({ repairs: [4], switchovers: [], unwanted: [], endedRepairs: 0 });
    queue.share(move, noSharing);
    expect(queue.guests(move).unwanted).toEqual([4]);
    queue.remove(jobId(4));
    expect(queue.guests(move)).toEqual({ repairs: [], switchovers: [], unwanted: [], endedRepairs: 1 });
  });

  it('names the lock and its holder, and the next in line once the holder has ended', () => {
    const queue = new LockQueue();
    queue.add(jobId(1), ['cluster:7'], true);
    queue.add(jobId(2), ['cluster:7', 'machine:m'], false);
    queue.add(jobId(3), ['machine:m'], false);
    expect(queue.waitingFor(jobId(2))).toEqual([{ lock: 'cluster:7', job: 1 }]);
    expect(queue.waitingFor(jobId(3))).toEqual([{ lock: 'machine:m', job: 2 }]);
    expect(queue.remove(jobId(1))).toEqual([2]);
    expect(queue.waitingFor(jobId(2))).toEqual([]);
  });
});
