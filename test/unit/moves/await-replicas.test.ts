import { expect, test } from 'vitest';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import type { ShardNow } from '../../../src/control/missions/nodes/shard-now.ts';
import { awaitReplicas } from '../../../src/features/moves/missions/expand-cluster/define-copies.ts';
import { partly } from '../../support/fakes/partly.ts';

const former = '3e11fa47-71ca-11e1-9e33-c80aa9429562';
const present = '4e11fa47-71ca-11e1-9e33-c80aa9429562';
const ofPrimary = `${former}:1-10,${present}:1-5`;

/** @param states what the replica has executed, by the number of waits that are over */
async function waitsFor(states: readonly string[]): Promise<number> {
  let waits = 0;
  const sessionOf = (executed: () => string, isReplica: boolean): SqlSession =>
    partly<SqlSession>({
      rows(text) {
        if (!text.includes('WAIT_FOR'))
          return Promise.resolve(text.includes('gtid_executed') ? [{ value: executed() }] : []);
        const isThere = GtidSet.parse(executed()).contains(GtidSet.parse(ofPrimary));
        waits += Number(isReplica);
        return Promise.resolve([{ timed_out: Number(!isThere) }]);
      },
    });
  const primary = { hostaddr: 'primary', port: 1, status: 'active' } as const;
  const shard = partly<ShardNow>({
    primary,
    nodes: [primary, { hostaddr: 'replica', port: 1, status: 'inactive' }],
    access: {
      mysql: ({ hostaddr }, _signal, work) =>
        work(
          hostaddr === 'primary'
            ? sessionOf(() => ofPrimary, false)
            : sessionOf(() => states[Math.min(waits, states.length - 1)] ?? '', true),
        ),
    },
  });
  await awaitReplicas({ signal: AbortSignal.timeout(10_000) }, shard);
  return waits;
}

test('a move waits for a replica that is behind', async () => {
  expect(await waitsFor([`${former}:1-9`, `${former}:1-10`, ofPrimary])).toBe(3);
});

test('a move does not wait for a former primary that needs a rebuild', async () => {
  expect(await waitsFor([`${former}:1-11`])).toBe(1);
});
