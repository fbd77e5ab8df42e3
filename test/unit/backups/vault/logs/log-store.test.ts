import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { GtidSet } from '../../../../../src/base/core/gtid-set.ts';
import { sharedAbort } from '../../../../../src/base/core/shared-abort.ts';
import { pause } from '../../../../../src/base/core/timing.ts';
import { LogStore } from '../../../../../src/features/backups/vault/logs/log-store.ts';
import { MemoryVault } from '../../../../support/vaults/memory-vault.ts';

const never = sharedAbort().signal;
const log = await readFile(
  join(import.meta.dirname, '../../../../support/fixtures/binary-logs/binlog.000001'),
);
const server = 'a011601e-fa67-11f1-92e1-02fc00000001';

it.for([1, 3])(
  'the heads of logs need the memory of one full piece, which holds %i of them',
  async (logs) => {
    const place = { vault: new MemoryVault(), folder: 'shard_1', key: null, pieceBytes: logs * log.length };
    const store = new LogStore(place);
    const piece = { server, createdAt: 1, start: 0, end: log.length, committedAt: 1, gtids: GtidSet.empty };
    for (let number = 1; number <= 6; number += 1) await store.put({ ...piece, number }, log, never);
    const reading = { now: 0, most: 0 };
    const get = place.vault.get.bind(place.vault);
    vi.spyOn(place.vault, 'get').mockImplementation(async (name) => {
      reading.now += 1;
      reading.most = Math.max(reading.most, reading.now);
      await pause(1);
      reading.now -= 1;
      return get(name);
    });
    expect(await store.history(never)).toHaveLength(6);
    expect(reading.most).toBe(logs);
    const read = vi.spyOn(store, 'get');
    expect(await store.history(never)).toHaveLength(6);
    expect(read).not.toHaveBeenCalled();
  },
);
