import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ChangedKeys, type FollowedTable } from '../../../src/moves/core/changed-keys.ts';
import { LogEvents } from '../../../src/core/binary-log/log-events.ts';

/** Written by MySQL 9.7.4; see `log-reader.test.ts`. */
const log = readFileSync(join(import.meta.dirname, '../../support/fixtures/binary-logs/binlog.000001'));
const server = 'a011601e-fa67-11f1-92e1-02fc00000001';
const table: FollowedTable = { database: 'a', table: 't', key: [{ place: 0, kind: 'plain' }] };
const gtidEvents = new Set([33, 42]);

/** The changes of the first transactions, read in parts of `bytes` bytes. */
function changesOf(transactions: number, bytes = log.length): ChangedKeys {
  const changes = new ChangedKeys([table]);
  const events = new LogEvents();
  let begun = 0;
  for (let at = 0; at < log.length; at += bytes) {
    for (const event of events.push(log.subarray(at, at + bytes))) {
      if (gtidEvents.has(event.type)) begun += 1;
      if (begun <= transactions) changes.read(event);
    }
  }
  changes.end();
  return changes;
}

const keysOf = (changes: ChangedKeys): readonly string[] => [...changes.keysOf(table).values()].flat();

describe('keys of changed rows', () => {
  it('count once their transaction is committed, on whichever way', () => {
    expect(keysOf(changesOf(3))).toEqual(['1']);
    // Prepared and committed; prepared and rolled back; committed in one phase.
    expect(changesOf(4).done.toString()).toBe(`${server}:1-3`);
    expect(keysOf(changesOf(4))).toEqual(['1']);
    expect(keysOf(changesOf(5))).toEqual(['1', '2']);
    expect(changesOf(6).done.toString()).toBe(`${server}:1-5`);
    expect(keysOf(changesOf(7))).toEqual(['1', '2']);
    expect(keysOf(changesOf(8))).toEqual(['1', '2', '4']);
    // With a name that does not come from a compute node.
    expect(keysOf(changesOf(9))).toEqual(['1', '2', '4']);
    expect(keysOf(changesOf(10))).toEqual(['1', '2', '4', '5']);
  });

  it('are the same for any division of the log into parts', () => {
    for (const bytes of [1, 7, 100]) expect(keysOf(changesOf(11, bytes))).toEqual(keysOf(changesOf(11)));
  });

  it('cannot be read from compressed transactions', () => {
    expect(() => changesOf(13)).toThrow('binlog_transaction_compression');
  });
});
