import { describe, expect, it } from 'vitest';
import { GtidSet } from '../../../../../src/core/gtid-set.ts';
import { LogTail, type LogPlace } from '../../../../../src/backups/vault/logs/log-tail.ts';
import { logBeginning, loggedTransaction } from '../../../../support/binary-log-writer.ts';

const source = 'aaaaaaaa-0000-4000-8000-000000000001';
const gtids = (text: string): GtidSet => GtidSet.parse(`${source}:${text}`);

/** A log with transactions 1 to `last`; `read` gets the offset of each read. */
function logWith(last: number, { createdAt = 1, read = [] as number[] } = {}) {
  const transactions = Array.from({ length: last }, (_, index) =>
    loggedTransaction({ source, number: index + 1, committedAt: 1, size: 100 }),
  );
  const log = Buffer.concat([logBeginning(createdAt, GtidSet.empty), ...transactions]);
  return {
    serverUuid: async () => source,
    files: async () => [{ number: 1, name: 'binlog.000001' }],
    durableBytes: async () => log.length,
    read: async (_: unknown, offset: number, length: number) => {
      read.push(offset);
      return log.subarray(offset, offset + length);
    },
  };
}

async function placeAfterTwo(): Promise<LogPlace | undefined> {
  const tail = new LogTail(logWith(2), GtidSet.empty);
  expect(await tail.next()).toHaveLength(2);
  expect(await tail.next()).toHaveLength(0);
  return tail.place(gtids('1-2')) ?? undefined;
}

it('says whether it has read everything', async () => {
  const tail = new LogTail(logWith(6000), GtidSet.empty);
  const found = await tail.next();
  expect(tail.isAtEnd).toBe(false);
  expect(found.length + (await tail.next()).length).toBe(6000);
  expect(tail.isAtEnd).toBe(true);
});

describe('the logs of a server that were followed before', () => {
  it('are continued where they ended', async () => {
    const place = await placeAfterTwo();
    const read: number[] = [];
    const found = await new LogTail(logWith(3, { read }), gtids('1-2'), place).next();
    expect(found.map(({ number }) => number)).toEqual([3]);
    // The head of the log is read to recognize it.
    expect(read).toEqual([0, place?.offset]);
  });

  it.each([
    { why: 'the position is older', createdAt: 1, position: '1', numbers: [2, 3] },
    { why: 'it is the log of another server', createdAt: 2, position: '1-2', numbers: [3] },
  ])('are read from the start if $why', async ({ createdAt, position, numbers }) => {
    const place = await placeAfterTwo();
    const read: number[] = [];
    const found = await new LogTail(logWith(3, { createdAt, read }), gtids(position), place).next();
    expect(found.map(({ number }) => number)).toEqual(numbers);
    expect(read).not.toContain(place?.offset);
  });
});
