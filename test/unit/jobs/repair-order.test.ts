import { expect, test } from 'vitest';
import { jobId } from '../../../src/base/core/ids.ts';
import { LockQueue } from '../../../src/control/jobs/lock-queue.ts';
import { nodesLock, shardOfJob } from '../../../src/control/jobs/job-shard.ts';

test('while files are imported, a switch does not pass an older repair of an unknown shard', () => {
  const queue = new LockQueue();
  const [move, start, handOver] = [jobId(1), jobId(2), jobId(3)];
  queue.add(move, ['cluster:1', 'backup:1'], true);
  queue.share(move, { repairs: true, exceptShard: 2, backups: false });
  queue.add(start, ['cluster:1'], false, { priority: 'repair' });
  queue.add(handOver, ['cluster:1'], false, { priority: 'repair', shard: 1 });
  expect(queue.waitingFor(handOver)).toHaveLength(1);
});

test('the stop of a node keeps its turn, and holds up only the repairs of its shard', () => {
  const queue = new LockQueue();
  queue.add(jobId(1), ['cluster:1'], false);
  queue.add(jobId(2), ['cluster:1'], false, {
    priority: 'removal',
    shard: shardOfJob({}, [nodesLock(1, 3)]),
  });
  for (const shard of [3, 4]) queue.add(jobId(shard), ['cluster:1'], false, { priority: 'repair', shard });
  expect([2, 3, 4].map((id) => queue.waitingFor(jobId(id))[0]?.job)).toEqual([1, 2, undefined]);
});
