import { Parse } from 'typebox/value';
import { expect, test } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { Sql } from '../../../src/control/catalog/database/sql.ts';
import type { Services } from '../../../src/control/jobs/services.ts';
import { ImageNames } from '../../../src/features/backups/core/operations.ts';
import { requireSameStorage } from '../../../src/features/backups/missions/backup-storage/same-storage.ts';
import {
  noteSeparateMachines,
  requireImages,
} from '../../../src/features/backups/missions/backup/require-images.ts';
import { partly } from '../../support/fakes/partly.ts';

const looks = { attempts: 4, firstDelayMs: 1, maximumDelayMs: 1 };
const storage = { name: 'nas', address: { kind: 'directory', path: '/mnt/backups' } } as const;

type Work = (request: JsonObject) => string[] | null;
/** Whether a machine finds a file in this top folder, which exists on the manager. */
type Sight = (folder: string) => boolean;

const hostThat = (work: Work) => ({
  seal: () => 'sealed',
  beginOperation: (_key: string, { request }: { readonly request: JsonObject }) =>
    Promise.resolve({ state: 'done', error: null, result: work(request) } as const),
  removeOperation: () => Promise.resolve(),
});

function site(sights: Readonly<Record<string, Sight>>, manager?: Work) {
  const stored = new Set<string>();
  const notes: string[] = [];
  const mark: Work = ({ put, remove }) => {
    for (const { folder } of Parse(ImageNames, put)) stored.add(folder);
    for (const { folder } of Parse(ImageNames, remove)) stored.delete(folder);
    return null;
  };
  const agent = (hostaddr: string) =>
    hostThat(({ images }) =>
      Parse(ImageNames, images)
        .filter(({ folder }) => !(stored.has(folder) && sights[hostaddr]?.(folder) === true))
        .map(({ image }) => image),
    );
  const services = partly<Services>({
    metadata: { hostaddr: 'leader', operations: hostThat(manager ?? mark) },
    agents: { of: ({ hostaddr }) => agent(hostaddr) },
    liveness: { isOnline: (hostaddr) => hostaddr !== 'away', isSilent: (hostaddr) => hostaddr === 'away' },
    logger: { warn: () => undefined },
    catalog: {
      database: { read: (work) => work(partly<Sql>({})) },
      backupStorages: { find: () => Promise.resolve(storage) },
    },
  });
  const note = (text: string): Promise<void> => Promise.resolve(void notes.push(text));
  const context = { services, signal: AbortSignal.timeout(20_000), note };
  const machines = Object.keys(sights).map((hostaddr) => ({ hostaddr, agentPort: 1 }));
  return {
    context,
    stored,
    notes,
    machines,
    compare: () => requireSameStorage(context, storage, machines, looks),
  };
}

test('the error names all machines that see another directory, and no mark stays', async () => {
  const { compare, stored } = site({ same: () => true, one: () => false, other: () => false });
  await expect(compare()).rejects.toThrow(/^one, other and the manager on leader do not see the same/);
  expect(stored.size).toBe(0);
});

test('machines that remember a missing name, or see each file late, are accepted', async () => {
  let missed: string | undefined;
  const known = new Set<string>();
  const { compare, stored, notes } = site({
    remembering: (folder) => folder !== (missed ??= folder),
    late: (folder) => known.size === known.add(folder).size,
  });
  await compare();
  expect({ notes, marks: stored.size }).toEqual({ notes: [], marks: 0 });
});

test('machines that are away or do not answer are passed over', async () => {
  const { compare, notes } = site({
    away: () => false,
    silent: () => {
      throw new KlusterError('agent_unreachable', 'no answer');
    },
  });
  await compare();
  expect(notes).toEqual(['it was not tested whether silent shares nas: no answer']);
});

test('a machine that has missed a mark does not pass because it stops answering', async () => {
  let looks = 0;
  const { compare } = site({
    failing() {
      if (++looks > 1) throw new KlusterError('agent_unreachable', 'no answer');
      return false;
    },
  });
  await expect(compare()).rejects.toThrow(/^failing and the manager/);
});

test('a backup names the machines of nodes that do not see it', async () => {
  const { context, stored, notes, machines } = site({
    same: () => true,
    own: () => false,
    away: () => false,
  });
  stored.add('metadata');
  await noteSeparateMachines(
    context,
    { storage: 'nas', image: { folder: 'metadata', image: '1' } },
    machines,
  );
  expect(notes).toEqual([expect.stringContaining('is not visible on own, so')]);
});

test('a manager of an earlier version does not prevent backups', async () => {
  const { compare, notes } = site({ same: () => true }, () => {
    throw new KlusterError('manager_refused', 'this agent does not know the operation');
  });
  await compare();
  expect(notes).toEqual([expect.stringContaining('it was not tested')]);
});

test('a backup is not recorded if the manager does not find one of its images', async () => {
  const images = ['shard_1', 'shard_2'].map((name) => ({ name, folder: name, image: `of-${name}` }));
  await expect(requireImages(site({}, () => ['of-shard_2']).context, 'nas', images, looks)).rejects.toThrow(
    'the machines of shard_2 have stored',
  );
  await requireImages(site({}, () => []).context, 'nas', images);
});

test('an image that the manager sees late is recorded', async () => {
  const answers = [['late'], ['late'], []];
  const { context } = site({}, () => answers.shift() ?? null);
  await requireImages(context, 'nas', [{ name: 'shard_1', folder: 'shard_1', image: 'late' }], looks);
  expect(answers).toEqual([]);
});

test('a manager that is starting does not count as one of an earlier version', async () => {
  const { compare } = site({ other: () => false }, () => {
    throw new KlusterError('manager_refused', 'this manager is still starting');
  });
  await expect(compare()).rejects.toThrow('still starting');
});
