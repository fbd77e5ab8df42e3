import { mkdir, truncate, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventHeader, logEvents } from '../../../src/base/core/binary-log/log-events.ts';
import { layoutBelow } from '../../../src/base/engines/mysql/layout.ts';
import { persistedValue } from '../../../src/base/engines/mysql/variables/persisted-variables.ts';
import {
  markRelayLoss,
  parseRelayLoss,
  secureRelayLogs,
} from '../../../src/base/engines/mysql/replication/relay-loss.ts';
import { ownDirectory } from '../../support/scratch.ts';

async function server(acknowledges: 'ON' | 'OFF') {
  const layout = layoutBelow(await ownDirectory());
  await Promise.all([mkdir(layout.data), mkdir(layout.binlog)]);
  const variables = { rpl_semi_sync_replica_enabled: { Value: acknowledges } };
  await writeFile(
    join(layout.data, 'mysqld-auto.cnf'),
    JSON.stringify({ Version: 2, mysql_dynamic_variables: variables }),
  );
  const log = join(layout.binlog, 'relay-kunlun_repl.000002');
  await writeFile(log, 'some events');
  return {
    log,
    seenToEnd: (): Promise<void> => secureRelayLogs(layout, userInfo()),
    async start(): Promise<string | null> {
      await markRelayLoss(layout, userInfo());
      return parseRelayLoss({ relay_loss: (await persistedValue(layout.data, 'init_replica')) ?? '' });
    },
  };
}

test('a replica is marked unless the agent has seen its last process end, and stays marked', async () => {
  const replica = await server('ON');
  await replica.seenToEnd();
  expect(await replica.start()).toBeNull();
  const mark = await replica.start();
  expect(mark).not.toBeNull();
  await replica.seenToEnd();
  expect(await replica.start()).toBe(mark);
  expect(await replica.start()).not.toBe(mark);
});

test('a replica whose relay log has become shorter is marked', async () => {
  const replica = await server('ON');
  await replica.seenToEnd();
  await truncate(replica.log, 4);
  expect(await replica.start()).not.toBeNull();
});

function event(type: number, flags = 0): Buffer {
  const bytes = Buffer.alloc(30);
  bytes.writeUInt8(type, eventHeader.typeAt);
  bytes.writeUInt32LE(bytes.length, eventHeader.lengthAt);
  bytes.writeUInt16LE(flags, 17);
  return bytes;
}

test.each([
  ['that its source has begun', false, [event(logEvents.rotate), event(logEvents.gtid)]],
  ['that it has begun itself', true, [event(logEvents.format), event(logEvents.gtid)]],
  ['without transactions', false, [event(logEvents.format), event(logEvents.rotate, 0x40)]],
])('a replica with a relay log %s is marked: %s', async (_, isMarked, events) => {
  const replica = await server('ON');
  const head = [Buffer.alloc(4), event(logEvents.format, 0x40), event(logEvents.previousGtids)];
  await writeFile(replica.log, Buffer.concat([...head, ...events]));
  await writeFile(replica.log.replace(/2$/u, '3'), Buffer.concat([...head, event(logEvents.stop)]));
  await replica.seenToEnd();
  expect((await replica.start()) !== null).toBe(isMarked);
});

test('a server that acknowledges nothing is never marked', async () => {
  expect(await (await server('OFF')).start()).toBeNull();
});
