import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { LogReader, type LoggedTransaction } from '../../../../src/base/core/binary-log/log-reader.ts';
import { previousGtidsEvent } from '../../../../src/base/core/binary-log/previous-gtids.ts';

/**
 * Written by MySQL 9.7.4. The first log has all kinds of branches, a GTID with a tag, and compressed
 * transactions. The second one is empty, and the third one has no checksums.
 */
const [mixed, empty, unchecked] = [1, 2, 3].map((number) =>
  readFileSync(
    join(import.meta.dirname, `../../../support/fixtures/binary-logs/binlog.00000${String(number)}`),
  ),
) as [Buffer, Buffer, Buffer];
const server = 'a011601e-fa67-11f1-92e1-02fc00000001';

function read(
  log: Buffer,
  pieces: readonly number[] = [],
): { reader: LogReader; found: LoggedTransaction[] } {
  const reader = new LogReader('binlog.000001');
  const found: LoggedTransaction[] = [];
  const ends = [...pieces, log.length].toSorted((a, b) => a - b);
  let start = 0;
  for (const end of ends) {
    found.push(...reader.push(log.subarray(start, end)));
    start = end;
  }
  return { reader, found };
}

describe('a binary log', () => {
  it('returns its transactions with their branch steps', () => {
    const { reader, found } = read(mixed);
    const name = (number: number) => `7-1700000000-${String(number)}`;
    expect(found.map(({ source, number, branch }) => [source, number, branch?.step, branch?.name])).toEqual([
      [server, 1, undefined, undefined],
      [server, 2, undefined, undefined],
      [server, 3, undefined, undefined],
      [server, 4, 'prepare', name(5)],
      [server, 5, 'commit', name(5)],
      [server, 6, 'prepare', name(6)],
      [server, 7, 'rollback', name(6)],
      // Committed in one phase.
      [server, 8, undefined, undefined],
      // Names that do not come from compute nodes.
      [server, 9, undefined, undefined],
      [server, 10, undefined, undefined],
      [`${server}:blue`, 1, undefined, undefined],
      [server, 11, undefined, undefined],
      // The transaction is compressed, but not its end.
      [server, 12, undefined, undefined],
      [server, 13, 'commit', name(8)],
    ]);
    const compressed = new LogReader('mixed').push(mixed).filter(({ isCompressed }) => isCompressed === true);
    expect(compressed.map(({ number }) => number)).toEqual([11, 12]);
    expect(reader.head?.previous.toString()).toBe('');
    expect(reader.head).toMatchObject({ bytes: 158, createdAt: Date.UTC(2026, 11, 17, 22, 17, 35) / 1000 });
    expect(reader.end).toBe(mixed.length);
  });

  it('returns where and when they were committed', () => {
    const { found } = read(mixed);
    let end = 158;
    let before = Date.UTC(2026, 11, 17, 22, 17) * 1000;
    for (const { offset, length, committedAt } of found) {
      expect(offset).toBe(end);
      end = offset + length;
      expect(committedAt).toBeGreaterThan(before);
      before = committedAt;
    }
    expect(before).toBeLessThan(Date.UTC(2026, 11, 17, 22, 18) * 1000);
  });

  it('returns the GTIDs executed before, also with tags and without checksums', () => {
    expect(read(empty).reader.head?.previous.toString()).toBe(`${server}:1-13,${server}:blue:1`);
    expect(read(empty).found).toEqual([]);
    const { reader, found } = read(unchecked);
    expect(reader.head?.previous.toString()).toBe(`${server}:1-13,${server}:blue:1`);
    expect(found).toMatchObject([{ number: 14, offset: 240, length: 258 }]);
  });

  it('begins with the event that the server writes for these GTIDs', () => {
    const formatEnd = 127;
    for (const log of [mixed, empty, unchecked]) {
      const { head } = read(log).reader;
      if (head === null) throw new Error('the log has no head');
      const written = previousGtidsEvent(head.previous, head.checksumBytes);
      const own = log.subarray(formatEnd, head.bytes);
      const [body, end] = [19, own.length - head.checksumBytes];
      expect(written.length).toBe(own.length);
      expect(written.subarray(body, end)).toEqual(own.subarray(body, end));
      // With the time, server and position of the log, also the rest is the same.
      for (const [at, length] of [
        [0, 4],
        [5, 4],
        [13, 4],
      ] as const)
        own.copy(written, at, at, at + length);
      expect(written.subarray(0, end)).toEqual(own.subarray(0, end));
    }
  });

  it('reads the same in pieces of any size', async () => {
    const whole = read(mixed).found;
    await fc.assert(
      fc.property(fc.array(fc.nat(mixed.length), { maxLength: 60 }), (pieces) => {
        expect(read(mixed, pieces).found).toEqual(whole);
      }),
    );
    expect(read(mixed, Array.from(mixed.keys())).found).toEqual(whole);
  });

  it('ends with its last complete transaction, wherever it is truncated', async () => {
    const whole = read(mixed).found;
    await fc.assert(
      fc.property(fc.nat(mixed.length), (end) => {
        const { reader, found } = read(mixed.subarray(0, end));
        const expected = whole.filter(({ offset, length }) => offset + length <= end);
        expect(found).toEqual(expected);
        const last = expected.at(-1);
        if (last !== undefined && end < 4104) expect(reader.end).toBe(last.offset + last.length);
      }),
    );
  });

  it('can be read from any transaction on', () => {
    const { head } = read(mixed).reader;
    const reader = new LogReader('binlog.000001', head === null ? undefined : { head, offset: 2928 });
    expect(reader.push(mixed.subarray(2928)).map(({ number }) => number)).toEqual([10, 1, 11, 12, 13]);
  });

  it('is refused by name when it cannot be understood', () => {
    const encrypted = Buffer.from(mixed);
    encrypted.writeUInt8(0xfd, 0);
    const anonymous = Buffer.from(mixed);
    anonymous.writeUInt8(34, 158 + 4);
    const damaged = Buffer.from(mixed);
    damaged.fill(0, 537, 600);
    for (const [log, why] of [
      [encrypted, /binlog\.000001 is encrypted/],
      [anonymous, /without a GTID/],
      [damaged, /is damaged \(at byte 537\)/],
      [Buffer.from('no binary log'), /does not begin/],
    ] as const)
      expect(() => read(log)).toThrow(why);
  });
});
