import { expect, test } from 'vitest';
import { jobId } from '../../../src/base/core/ids.ts';
import { LockQueue, onlySwitchovers } from '../../../src/control/jobs/lock-queue.ts';
import { nodesLock, shardOfJob } from '../../../src/control/jobs/job-shard.ts';

test('while files are imported, a repair does not pass an older repair of an unknown shard', () => {
  const queue = new LockQueue();
  const [move, start, restart] = [jobId(1), jobId(2), jobId(3)];
  queue.add(move, ['cluster:1', 'backup:1'], true);
  queue.share(move, { repairs: true, exceptShards: [2], backups: false });
  queue.add(start, ['cluster:1'], false, { priority: 'repair' });
  queue.add(restart, ['cluster:1'], false, { priority: 'repair', shard: 1 });
  expect(queue.waitingFor(restart)).toHaveLength(1);
});

function queueOf(...kinds: readonly Parameters<LockQueue['add']>[3][]) {
  const queue = new LockQueue();
  for (const [index, kind] of kinds.entries()) queue.add(jobId(index + 1), ['cluster:1'], index === 0, kind);
  return { queue, holders: () => kinds.map((_, index) => queue.waitingFor(jobId(index + 1))[0]?.job ?? 0) };
}
const repair = (shard?: number) => ({ priority: 'repair', shard }) as const;
const switchover = (shard: number) => ({ priority: 'switchover', shard }) as const;

test('repairs wait only for those of their shard, or of an unknown one', () => {
  const { holders } = queueOf(
    repair(1),
    {},
    repair(shardOfJob({}, [nodesLock(1, 2)])),
    switchover(3),
    repair(1),
    repair(2),
    repair(),
  );
  expect(holders()).toEqual([0, 1, 0, 0, 1, 3, 1]);
});

test('a switchover passes a repair of its shard only while this repair cannot start', () => {
  const { queue, holders } = queueOf(repair(1), repair(1), switchover(1), switchover(1));
  expect(holders()).toEqual([0, 1, 1, 1]);
  queue.share(jobId(1), onlySwitchovers);
  expect(holders()).toEqual([0, 1, 0, 3]);
  queue.remove(jobId(1));
  expect(holders()).toEqual([0, 0, 2, 2]);
});

test('no two running jobs wait for each other', () => {
  const { queue } = queueOf({}, repair(1), repair(2), switchover(1));
  const jobs = [1, 2, 3, 4].map((id) => jobId(id));
  for (const job of jobs) queue.begin(job);
  expect(jobs.map((job) => queue.guests(job).unwanted)).toEqual([[2, 3, 4], [4], [], []]);
});
