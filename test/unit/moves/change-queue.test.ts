import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ChangeQueue, gtidOf, type WantedChanges } from '../../../src/base/changes/rows/change-queue.ts';
import { changedKeys, type FollowedTable } from '../../../src/base/changes/rows/changed-keys.ts';
import { eventHeader, type LogEvent } from '../../../src/base/core/binary-log/log-events.ts';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';

/** Written by MySQL 9.7.4; see `log-reader.test.ts`. */
const log = readFileSync(join(import.meta.dirname, '../../support/fixtures/binary-logs/binlog.000001'));
const server = 'a011601e-fa67-11f1-92e1-02fc00000001';
const table: FollowedTable = { database: 'a', table: 't', key: [{ place: 0, kind: 'plain' }] };
const gtids = (text: string): GtidSet => GtidSet.parse(`${server}:${text}`);

function* events(): Generator<LogEvent> {
  for (let offset = 4; offset < log.length;) {
    const length = log.readUInt32LE(offset + eventHeader.lengthAt);
    const bytes = log.subarray(offset, offset + length - 4);
    yield {
      type: bytes.readUInt8(eventHeader.typeAt),
      bytes,
      length,
      place: { file: 'binlog.000001', createdAt: 1, offset },
    };
    offset += length;
  }
}

/** A queue that has read the transactions from `first` to `last`. */
function queueOf(last: number, wanted: Partial<WantedChanges<FollowedTable>> = {}, first = 1) {
  const queue = new ChangeQueue({ position: GtidSet.empty, tables: [table], ...wanted });
  let begun = 0;
  for (const event of events()) {
    if (gtidOf(event) !== null) begun += 1;
    if (begun >= first && begun <= last) queue.read(event);
  }
  return queue;
}

const keysOf = (queue: ChangeQueue<FollowedTable>, executed: string): readonly string[] =>
  queue
    .take(gtids(executed))
    .flatMap(({ changes }) => changes?.rows ?? [])
    .flatMap((rows) => [...changedKeys(rows)].flat());

describe('changes in a binary log', () => {
  it('count once their transaction is committed, on whichever way', () => {
    const queue = queueOf(10);
    expect(keysOf(queue, '1-2')).toEqual([]);
    expect(keysOf(queue, '1-3')).toEqual(['1']);
    // Prepared and committed.
    expect(keysOf(queue, '1-4')).toEqual([]);
    expect([queue.position, queue.seen]).toEqual([gtids('1-3'), gtids('1-4')]);
    expect(keysOf(queue, '1-5')).toEqual(['2']);
    // Prepared and rolled back.
    expect(keysOf(queue, '1-7')).toEqual([]);
    expect(queue.position).toEqual(gtids('1-7'));
    // Committed in one phase.
    expect(keysOf(queue, '1-8')).toEqual(['4']);
    // With a name that does not come from a compute node.
    expect(keysOf(queue, '1-9')).toEqual([]);
    expect(keysOf(queue, '1-10')).toEqual(['5']);
    expect(queue.firstHeld).toBeNull();
  });

  it('wait for their commit, also when later ones are committed', () => {
    const queue = queueOf(8);
    const [, , third] = [...events()].filter((event) => gtidOf(event) !== null);
    expect(keysOf(queue, '1-2:4-8')).toEqual(['2', '4']);
    expect(queue.firstHeld).toEqual(third?.place);
    expect(keysOf(queue, '1-8')).toEqual(['1']);
  });

  it('of other tables do not hold the position back while they are prepared', () => {
    const queue = queueOf(4, { tables: [] });
    expect(keysOf(queue, '1-4')).toEqual([]);
    expect(queue.position).toEqual(gtids('1-4'));
  });

  it('that a copy in the other direction has made are skipped', () => {
    expect(keysOf(queueOf(10, { copiedBy: table }), '1-10')).toEqual([]);
  });

  it('that were prepared before the position must have ended before rows were read', () => {
    const from = (begun: string) => queueOf(8, { position: gtids('1-4'), begun: gtids(begun) }, 5);
    expect(keysOf(from('1-5'), '1-8')).toEqual(['4']);
    expect(() => keysOf(from('1-4'), '1-8')).toThrow('whose changes were not read');
  });

  it('cannot be read from compressed transactions', () => {
    expect(() => queueOf(13)).toThrow('binlog_transaction_compression');
  });
});
