import { expect, test } from 'vitest';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { freeLagging } from '../../../src/control/ha/act/free-applier.ts';
import type { RepairContext } from '../../../src/control/ha/act/repair-context.ts';
import type { NodeCheck } from '../../../src/control/ha/observe/observe-node.ts';
import { partly } from '../../support/fakes/partly.ts';

const rowLock = { connection: 7, user: 'reporter', host: 'a', seconds: 1, type: 'ROW', name: 't', held: 'S' };

test.concurrent.for([
  ['a client', { channel: { applyingMs: 600_000 } }, true],
  ['a client', { groupApplyingMs: 600_000 }, true],
  ['a client', { groupApplyingMs: 60_000 }, false],
  ['a move', { channel: { applyingMs: 600_000 } }, false],
] as const)('%s that blocks a node with %j is disconnected: %s', async ([blocker, answer, expected]) => {
  const sent: string[] = [];
  const send = (text: string) => {
    sent.push(text);
    return Promise.resolve(text.includes('data_lock_waits') ? [rowLock] : []);
  };
  const session = partly<SqlSession>({
    query: send,
    rows: () => Promise.resolve([{ held: blocker === 'a move' ? rowLock.connection : 0 }]),
    execute: (text) => send(text).then(() => ({})),
  });
  const context = partly<RepairContext>({
    access: { mysql: (_node, _signal, work) => work(session), computeUser: 'kluster_compute' },
    logger: { warn: () => undefined },
    shard: { name: 'shard_1' },
  });
  const check = partly<NodeCheck>({ node: { hostaddr: '127.0.0.1', port: 1 }, answer });
  await freeLagging(context, [check], AbortSignal.timeout(30_000));
  expect(sent.some((text) => text.startsWith('KILL'))).toBe(expected);
});
