import { describe, expect, test } from 'vitest';
import {
  freshHeartbeatMs,
  SourceContact,
} from '../../../src/base/engines/mysql/replication/source-contact.ts';

/**
 * The results for a replica that is checked every 400 ms, while it receives a transaction that started at 0.
 */
function looks(bytesAt: (ms: number) => number, from: number, until: number): readonly (number | null)[] {
  const contact = new SourceContact();
  const heard: (number | null)[] = [];
  for (let ms = from; ms <= until; ms += 400) {
    heard.push(contact.note({ silentMs: ms, arriving: bytesAt(ms) }, 50_000 + ms));
  }
  return heard;
}

const isFresh = (silentMs: number | null): boolean => silentMs !== null && silentMs < freshHeartbeatMs;

describe('the contact of a replica with its source', () => {
  test('a transaction that arrives for half a minute counts as contact', () => {
    expect(looks((ms) => ms * 10_000, 100, 30_000).every(isFresh)).toBe(true);
    // Also without earlier checks.
    expect(looks((ms) => ms * 10_000, 20_000, 30_000).every(isFresh)).toBe(true);
  });

  test('a transaction without progress counts as silence', () => {
    expect(looks(() => 4711, 100, 4000)).toEqual([100, 500, 900, 1300, 1700, 2100, 2500, 2900, 3300, 3700]);
  });

  test('a source that stops in the middle of a transaction is silent since its last byte', () => {
    const heard = looks((ms) => Math.min(ms, 8000), 100, 12_000);
    expect(heard.filter((silentMs) => !isFresh(silentMs))).toHaveLength(6);
    expect(heard.slice(0, 24).every(isFresh)).toBe(true);
  });

  test('without a transaction the heartbeat alone counts', () => {
    const contact = new SourceContact();
    expect(contact.note({ silentMs: 1700, arriving: null }, 1000)).toBe(1700);
    expect(contact.note({ silentMs: null, arriving: null }, 2000)).toBeNull();
  });
});
