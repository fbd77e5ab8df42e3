import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { LogReader } from '../../../../../src/base/core/binary-log/log-reader.ts';
import { GtidSet } from '../../../../../src/base/core/gtid-set.ts';
import { sharedAbort } from '../../../../../src/base/core/shared-abort.ts';
import type { LogSource } from '../../../../../src/base/engines/log-source.ts';
import { LogArchiver } from '../../../../../src/features/backups/vault/logs/log-archiver.ts';
import { LogStore } from '../../../../../src/features/backups/vault/logs/log-store.ts';
import { readTail } from '../../../../../src/features/backups/vault/logs/read-tail.ts';
import { planReplay } from '../../../../../src/features/backups/vault/logs/replay-plan.ts';
import { MemoryVault } from '../../../../support/vaults/memory-vault.ts';

const never = sharedAbort().signal;
const file = join(import.meta.dirname, '../../../../support/fixtures/binary-logs/binlog.000001');

function sourceOf(log: Buffer): LogSource {
  return {
    serverUuid: async () => 'a011601e-fa67-11f1-92e1-02fc00000001',
    files: async () => [{ number: 1, name: 'binlog.000001' }],
    durableBytes: async () => log.length,
    read: async (_, offset, length) => log.subarray(offset, offset + length),
  };
}

it('earlier commits are left out, also if they are in the same piece', async () => {
  const log = await readFile(file);
  const steps = new LogReader('binlog.000001')
    .push(log)
    .flatMap(({ branch, committedAt }) => (branch === null ? [] : [{ ...branch, committedAt }]));
  const place = { vault: new MemoryVault(), folder: 'cluster/shard_1', key: null };
  await new LogArchiver(place, sourceOf(log), GtidSet.empty).ship(never);
  const store = new LogStore(place);
  const plan = planReplay(await store.history(never), { from: GtidSet.empty, until: null });
  const until = steps.at(-1)?.committedAt ?? 0;
  for (const { committedAt: from } of steps) {
    const { steps: tail } = await readTail(store, { steps: plan.steps, from, until }, never);
    expect(tail).toMatchObject(steps.filter(({ committedAt }) => committedAt >= from));
    expect(tail.every(({ committedAt }) => committedAt >= from)).toBe(true);
  }
});
