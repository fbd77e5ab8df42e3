import type { Client } from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  endOf,
  heardOn,
  isFree,
  metadataProxy,
  moveMetadata,
  outcomeOf,
  patiently,
  valueOf,
} from '../support/clusters/cluster-messages.ts';
import { dieAt } from '../support/clusters/dying-session.ts';
import { startComputeNode, type ComputeNode } from '../support/compute-node.ts';
import { rowsAt, startSecondComputeNode, type SecondComputeNode } from '../support/second-compute-node.ts';

/** What becomes of the advisory locks and listeners of a compute node that is cut off, frozen or killed. */

const settings = ['kluster.advisory_lock_lease=5'];

let node: ComputeNode;
let other: SecondComputeNode;

beforeAll(async () => {
  node = await startComputeNode(22_491, settings);
  await (await node.session()).query('CREATE TABLE guarded (id int PRIMARY KEY)');
});

async function holding(key: number): Promise<Client> {
  const session = await node.session();
  await session.query(`SELECT pg_advisory_lock(${String(key)})`);
  return session;
}

/** Stops all processes of the first compute node. Returns the function that lets them continue. */
async function freeze(): Promise<() => void> {
  const { rows } = await (await node.session()).query<{ pid: number }>('SELECT pid FROM pg_stat_activity');
  const send = (signal: NodeJS.Signals): void => {
    for (const pid of [node.postgres.pid, ...rows.map((row) => row.pid)]) {
      try {
        process.kill(pid, signal);
      } catch (error) {
        if (Reflect.get(Object(error), 'code') !== 'ESRCH') throw error;
      }
    }
  };
  send('SIGSTOP');
  return () => send('SIGCONT');
}

describe('the only compute node', () => {
  let ended: Promise<unknown>;
  let thaw: () => void;

  beforeAll(async () => {
    ended = endOf(await holding(1));
    thaw = await freeze();
    other = await startSecondComputeNode(node, 2, 22_492, settings);
    return thaw;
  });

  it('loses its locks if another one is added while it is frozen', async () => {
    const rival = await other.session();
    await rival.query("SET kluster.failover_timeout = '60s'; SELECT pg_advisory_lock(1)");
    thaw();
    await ended;
    expect(await isFree(await node.session(), 1)).toBe(false);
  });
});

it('a compute node that is cut off ends the session before another one gets its lock', async () => {
  const [holder, bystander, rival] = [await holding(2), await node.session(), await other.session()];
  const events: string[] = [];
  const ended = endOf(holder).then(() => events.push('ended'));
  (await metadataProxy(node)).freeze();
  await rival.query('SELECT pg_advisory_lock(2)');
  events.push('granted');
  await ended;
  expect(events).toEqual(['ended', 'granted']);
  expect(
    await outcomeOf(bystander.query('SET kluster.failover_timeout = 1; SELECT pg_advisory_lock(3)')),
  ).toBe('08006');
  await moveMetadata(node, node.metadata);
  expect([await isFree(bystander, 2), await isFree(bystander, 3)]).toEqual([false, true]);
});

it('a frozen session cannot commit after its lock has gone to another, and a listener learns that it has missed something', async () => {
  const [holder, listener, rival] = [await holding(4), await node.session(), await other.session()];
  await heardOn(listener, 'news');
  const ended = endOf(listener);
  await holder.query('BEGIN; INSERT INTO guarded VALUES (1)');
  const thaw = await freeze();
  onTestFinished(thaw);
  const commit = outcomeOf(holder.query('COMMIT'));
  await rival.query('SELECT pg_advisory_lock(4); INSERT INTO guarded VALUES (1); NOTIFY news');
  await expect
    .poll(() => rowsAt(node, 'metadata', 'SELECT 1 FROM kluster_all_notifications'), patiently)
    .toEqual([]);
  thaw();
  expect(await commit).not.toBe('done');
  await ended;
  expect(await valueOf(await node.session(), 'SELECT count(*)::int FROM guarded')).toBe(1);
});

it('a compute node that dies in a commit releases its locks, and keeps no notification waiting', async () => {
  const rival = await other.session();
  const heard = await heardOn(rival, 'news');
  await holding(5);
  const again = await dieAt(node, 'notify_pending', "INSERT INTO guarded VALUES (2); NOTIFY news, 'lost'");
  await again.query("NOTIFY news, 'next'");
  await expect.poll(() => heard, patiently).toEqual(['next']);
  expect(await isFree(rival, 5)).toBe(true);
});

it('a compute node that is stopped releases its locks itself', async () => {
  await holding(6);
  await node.postgres.stop();
  expect(await isFree(await other.session(), 6)).toBe(true);
});
