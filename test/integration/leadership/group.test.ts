import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { Channel } from '../../../src/control/leadership/channel.ts';
import {
  certificateFiles,
  ensureCertificate,
  type CertificateFiles,
} from '../../../src/control/leadership/certificates.ts';
import { channelOf } from '../../../src/control/leadership/group-state.ts';
import { managersAuthority } from '../../../src/control/leadership/managers-authority.ts';
import { Membership } from '../../../src/control/leadership/membership.ts';
import type { LeaderLease } from '../../../src/control/leadership/leader-lease.ts';
import { sharedRecord } from '../../../src/control/leadership/shared-record.ts';
import { GroupSeat } from '../../support/managers/manager-group.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const signal = new AbortController().signal;
let seats: [GroupSeat, GroupSeat, GroupSeat];

beforeAll(async () => {
  const directory = await scratchDirectory();
  const seat = (host: number, phase: 'member' | 'waiting') =>
    new GroupSeat(`127.0.73.${String(host)}`, join(directory, String(host)), phase);
  seats = [seat(11, 'member'), seat(12, 'waiting'), seat(13, 'waiting')];
});

afterAll(async () => {
  for (const seat of seats) await seat.end();
});

/** Returns the first winner; the others stop trying. */
async function elected(among: readonly GroupSeat[]): Promise<{ seat: GroupSeat; leaderLease: LeaderLease }> {
  const enough = new AbortController();
  const attempts = among.map(async (seat) => {
    const leaderLease = await seat.group.win(enough.signal);
    if (leaderLease === undefined) return new Promise<never>(() => undefined);
    enough.abort();
    return { seat, leaderLease };
  });
  return Promise.race(attempts);
}

function etcdOf(seat: GroupSeat): number {
  const { pid } = seat.group;
  if (pid === null) throw new Error(`${seat.hostaddr} has no etcd`);
  return pid;
}

/** Whether etcd of this manager accepts the certificate of a manager as that of a member. */
function isMember({ hostaddr, group }: GroupSeat, files: CertificateFiles): Promise<boolean> {
  const identity = { cert: readFileSync(files.certificate), key: readFileSync(files.key) };
  const at = { host: hostaddr, port: group.self.consensusPort, path: '/version' };
  return new Promise((resolve) => {
    request({ ...at, ...identity, agent: false, rejectUnauthorized: false }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    })
      .on('error', () => resolve(false))
      .end();
  });
}

/** The removed manager was stolen, with the authority that all managers had. */
async function replacedAuthority(leading: GroupSeat, other: GroupSeat, stolen: GroupSeat): Promise<void> {
  const files = certificateFiles(stolen.directory);
  const thief = await Channel.open(files);
  const enters = async (): Promise<readonly boolean[]> => [
    await thief.ask(channelOf(leading.group.self), 'leader', {}).then(
      () => true,
      () => false,
    ),
    await isMember(leading, files),
  ];
  const authority = managersAuthority(leading, () => leading.group);
  await expect.poll(async () => (await authority.identities()).size, { timeout: 10_000 }).toBe(2);
  const keys = await authority.identities();
  const prepare = async (): Promise<string> => {
    await authority.finish(signal);
    return (await authority.prepare(keys, signal)) ?? '';
  };
  await prepare();
  await authority.keep();
  // Each step may be repeated, because the job continues after any interruption.
  await prepare();
  const begun = await prepare();
  expect(await enters()).toEqual([true, true]);
  // A job has ended between two managers, and is repeated.
  await other.group.changeAuthority({ does: 'adopt', fingerprint: begun });
  const next = await prepare();
  for (let time = 0; time < 2; time += 1) await authority.adopt(next, signal);
  expect(await enters()).toEqual([false, false]);
}

it('managers are taken in, and one leads at any time', async () => {
  const [first, second, third] = seats;
  const authority = await first.open();
  const { leaderLease } = await elected([first]);
  expect(leaderLease.epoch).toBe(1);
  await expect(ensureCertificate(first.directory, '127.0.73.99')).rejects.toThrow(
    /is 127\.0\.73\.99, but was 127\.0\.73\.11 /,
  );
  for (const seat of [second, third]) {
    seat.state = { ...seat.state, managers: [first.group.self] };
    await seat.open(authority);
    const membership = new Membership(first.group);
    const named = { hostaddr: seat.hostaddr, port: 35_001 };
    expect(await membership.candidate(named)).toBeDefined();
    const candidate = await membership.candidate({ ...named, port: 35_004 });
    if (candidate === undefined) throw new Error('the port of the consensus does not name it');
    await membership.add(candidate, signal);
  }
  expect(await new Membership(third.group).members()).toHaveLength(3);
  expect(leaderLease.isValid()).toBe(true);
  await expect.poll(() => third.group.leader()).toMatchObject({ hostaddr: first.hostaddr });

  // Its etcd hangs. It must stop leading before another one can start.
  const others = elected([second, third]);
  let isFollowed = false;
  void others.then(() => (isFollowed = true));
  process.kill(etcdOf(first), 'SIGSTOP');
  await new Promise((resolve) => {
    leaderLease.lost.addEventListener('abort', resolve);
  });
  expect(isFollowed).toBe(false);
  const next = await others;
  expect(next.leaderLease.epoch).toBeGreaterThan(leaderLease.epoch);
  expect(next.leaderLease.formerLeader?.hostaddr).toBe(first.hostaddr);
  process.kill(etcdOf(first), 'SIGCONT');
  await leaderLease.resign();
  await expect.poll(() => first.group.leader()).toMatchObject({ hostaddr: next.seat.hostaddr });
  expect(next.leaderLease.isValid()).toBe(true);

  // All managers can read the leader's record, but only the leader can change it.
  const record = (seat: GroupSeat, holder?: LeaderLease) =>
    sharedRecord('metadata', { etcd: () => seat.etcd, leaderLease: () => holder });
  expect(await record(next.seat, next.leaderLease).replace(undefined, 'one', signal)).toBe(true);
  expect(await record(next.seat, next.leaderLease).replace(undefined, 'two', signal)).toBe(false);
  await expect(record(first, leaderLease).replace('one', 'two', signal)).rejects.toThrow(
    /by the leader only/,
  );
  expect(await record(first).read(signal)).toBe('one');

  // The named successor becomes the leader.
  const election = next.seat.group.membership?.election;
  await election?.nameSuccessor(next.leaderLease, first.group.self);
  const successor = elected(seats);
  await next.leaderLease.resign();
  expect((await successor).seat).toBe(first);
  expect((await successor).leaderLease.formerLeader).toBeUndefined();
  const epoch = (await successor).leaderLease.epoch;
  expect(epoch).toBeGreaterThan(next.leaderLease.epoch);

  // etcd is restarted after a kill, but not after the removal of its manager.
  process.kill(etcdOf(third), 'SIGKILL');
  const membership = new Membership(first.group);
  await expect.poll(() => membership.isReady(third.group.self), { timeout: 10_000 }).toBe(true);
  await membership.remove(third.group.self, signal);
  expect(third.state.phase).toBe('waiting');
  expect(await membership.members()).toHaveLength(2);
  await replacedAuthority(first, second, third);
  const readiness = async () => [...(await membership.readiness()).values()];
  await expect.poll(readiness, { timeout: 10_000 }).toEqual([true, true]);

  // The majority is lost forever. The remaining manager continues alone, with a higher epoch than before.
  await second.end();
  await (await successor).leaderLease.resign();
  await first.close();
  first.state = { ...first.state, phase: 'surviving' };
  await first.open();
  const survivor = await elected([first]);
  expect(survivor.leaderLease.epoch).toBeGreaterThan(epoch);
  await survivor.leaderLease.raise(101);
  expect(survivor.leaderLease.epoch).toBe(101);
  expect(await new Membership(first.group).members()).toHaveLength(1);
  await survivor.leaderLease.resign();
}, 120_000);

it('while one of three managers is lost, another is taken in, but none leaves', async () => {
  const directory = await scratchDirectory();
  const seat = (host: number, phase: 'member' | 'waiting') => {
    const made = new GroupSeat(`127.0.73.${String(host)}`, join(directory, String(host)), phase);
    onTestFinished(() => made.end());
    return made;
  };
  const [first, lost] = [seat(21, 'member'), seat(22, 'waiting')];
  const authority = await first.open();
  const membership = new Membership(first.group);
  const add = async (joining: GroupSeat): Promise<void> => {
    joining.state = { ...joining.state, managers: [first.group.self] };
    await joining.open(authority);
    await membership.add(joining.group.self, signal);
  };
  await add(lost);
  const needed = seat(23, 'waiting');
  await add(needed);
  const gone = lost.group.self;
  await lost.end();
  // It would try for 30 s.
  await expect(membership.remove(needed.group.self, AbortSignal.timeout(3000))).rejects.toThrow(
    /timeout|no majority/,
  );
  expect(await membership.members()).toHaveLength(3);
  await add(seat(24, 'waiting'));
  await membership.remove(gone, signal);
  const readiness = async () => [...(await membership.readiness()).values()];
  await expect.poll(readiness, { timeout: 10_000 }).toEqual([true, true, true]);
}, 120_000);
