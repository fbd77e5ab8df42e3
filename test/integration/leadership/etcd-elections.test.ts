import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { pause } from '../../../src/base/core/timing.ts';
import { unlessUnreachable } from '../../../src/control/leadership/etcd-client.ts';
import { Membership } from '../../../src/control/leadership/membership.ts';
import { GroupSeat } from '../../support/managers/manager-group.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const signal = new AbortController().signal;
const elections = 12;
let seats: [GroupSeat, GroupSeat, GroupSeat];

beforeAll(async () => {
  const directory = await scratchDirectory();
  const seat = (host: number, phase: 'member' | 'waiting') =>
    new GroupSeat(`127.0.72.${String(host)}`, join(directory, String(host)), phase);
  seats = [seat(11, 'member'), seat(12, 'waiting'), seat(13, 'waiting')];
  const [first, ...others] = seats;
  const authority = await first.open();
  for (const other of others) {
    await other.open(authority);
    await new Membership(first.group).add(other.group.self, signal);
  }
}, 120_000);

afterAll(async () => {
  for (const seat of seats) await seat.end();
});

/** As each manager does at the begin of its term. Returns the indexes of the seats that were the leader. */
async function moveEtcdLeader(): Promise<readonly number[]> {
  const leaders: number[] = [];
  for (const [index, { group, etcd }] of seats.entries()) {
    if ((await unlessUnreachable(etcd.leadsEtcd())) === true) leaders.push(index);
    await unlessUnreachable(new Membership(group).moveEtcdAway());
  }
  return leaders;
}

it('reads that an election of etcd interrupts are repeated', async () => {
  const errors = new Set<string>();
  const state = { isElecting: true, reads: 0 };
  const leaders = new Set<number>();
  const repeat = async (read: () => Promise<unknown>): Promise<void> => {
    while (state.isElecting) {
      await read().then(
        () => (state.reads += 1),
        (error: unknown) => errors.add(String(error)),
      );
    }
  };
  const reading = seats.flatMap(({ etcd }) => [
    repeat(() => etcd.members()),
    repeat(() => etcd.entries({ local: false })),
  ]);
  try {
    for (let count = 0; count < elections; count += 1)
      for (const from of await moveEtcdLeader()) leaders.add(from);
  } finally {
    state.isElecting = false;
    await Promise.all(reading);
  }
  expect(leaders.size).toBeGreaterThan(1);
  expect(state.reads).toBeGreaterThan(0);
  // A busy machine may miss the short deadline of a read.
  expect([...errors].filter((error) => !error.includes('not done within'))).toEqual([]);
}, 120_000);

it('a manager that has missed two leases keeps the third through the same pause', async () => {
  const kept: boolean[] = [];
  for (let term = 0; term < 3; term += 1) {
    const lease = (await seats[0].group.win(signal)) ?? expect.fail('not elected');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2200);
    await pause(700);
    kept.push(lease.isValid());
    await lease.resign();
  }
  expect(kept).toEqual([false, false, true]);
});
