import { expect, it } from 'vitest';
import { sharedAbort } from '../../../../src/base/core/shared-abort.ts';
import { KlusterError } from '../../../../src/base/core/errors/kluster-error.ts';
import { RepeatingVault } from '../../../../src/features/backups/vault/repeating-vault.ts';
import type { Vault } from '../../../../src/base/vault/vault.ts';
import { MemoryVault } from '../../../support/vaults/memory-vault.ts';

const policy = {
  attempts: 3,
  firstDelayMs: 1,
  maximumDelayMs: 1,
  deadlineMs: 20,
  leastBytesPerSecond: 1_000_000,
};

/** Number of attempts to delete an object in a vault that never answers. */
async function attemptsAt(place: Pick<Vault, 'holdsProcess'>): Promise<number> {
  let attempts = 0;
  const silent: Vault = {
    ...place,
    description: 'a silent place',
    put: async () => undefined,
    get: async () => null,
    list: async () => [],
    remove: () => {
      attempts += 1;
      return new Promise(() => undefined);
    },
    close: () => undefined,
  };
  const removal = new RepeatingVault(silent, policy).remove('probe', sharedAbort().signal);
  await expect(removal).rejects.toMatchObject({ kind: 'vault_unreachable' });
  return attempts;
}

it('asks a silent place again', async () => {
  expect(await attemptsAt({})).toBe(3);
});

it('does not, if an unanswered call blocks the process', async () => {
  expect(await attemptsAt({ holdsProcess: true })).toBe(1);
});

it('aborts each attempt when it has ended, because the caller frees the content', async () => {
  const signals: AbortSignal[] = [];
  const early = Object.assign(new MemoryVault(), {
    async put(_name: string, _content: Uint8Array, signal: AbortSignal) {
      if (signals.push(signal) === 1) throw new KlusterError('vault_unreachable', 'an early answer');
    },
  });
  await new RepeatingVault(early, { ...policy, deadlineMs: 60_000 }).put(
    'pack',
    Buffer.alloc(1),
    sharedAbort().signal,
  );
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
});
