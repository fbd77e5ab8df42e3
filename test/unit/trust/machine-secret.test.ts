import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { MachineSecret } from '../../../src/control/catalog/trust/machine-secret.ts';
import { machineKeys } from '../../../src/base/core/trust/machine-keys.ts';
import { outsideFile } from '../../../src/control/manager/outside-file.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const first = 'the first secret of an installation';
const { signal } = new AbortController();

it('all managers use another secret at the same moment, and know it after a restart', async () => {
  const file = join(await scratchDirectory(), 'machines.json');
  const manager = (known = first) => {
    const stored: string[] = [];
    const secret = new MachineSecret({
      first,
      known,
      catalogKey: 'the key of the catalog',
      outside: outsideFile(file),
      store: async (present) => void stored.push(present),
    });
    return { secret, stored };
  };
  const [leader, follower] = [manager(), manager()];
  const { id } = leader.secret;
  const next = await leader.secret.choose(id, signal);
  // The step of the job is repeated, perhaps by another leader.
  expect(await follower.secret.choose(id, signal)).toBe(next);
  expect(leader.secret.present).toBe(first);
  expect(await readFile(file, 'utf8')).not.toContain(next);

  for (let time = 0; time < 2; time += 1) await leader.secret.adopt(id, signal);
  await follower.secret.refresh(signal);
  for (const { secret, stored } of [leader, follower]) {
    expect(secret.present).toBe(next);
    expect(stored).toEqual([next]);
  }
  await expect(leader.secret.choose(id, signal)).rejects.toThrow(/another job has replaced/);
  const restarted = manager(next);
  await restarted.secret.refresh(signal);
  expect(restarted.stored).toEqual([]);
  const [before, after] = [first, next].map((secret) => machineKeys(secret, '10.0.0.1', [], first));
  expect(after?.localPassword).toBe(before?.localPassword);
  expect([after?.own, after?.managers]).not.toContain(before?.own);
});
