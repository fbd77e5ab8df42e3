import type { ClientConfig } from 'pg';
import { expect } from 'vitest';
import { eventually } from '../catalog/catalog-probe.ts';
import type { ProcessInstallation } from '../installation-process.ts';
import { contentOf, type Content } from './content.ts';
import { expectRightEntries } from './indexes.ts';
import { connect } from './twins.ts';

/** In ms; includes the copy of a new shard. */
const followMs = 240_000;

/** The standby must come to this content by following: a shard that is copied again would hide a fault. */
export async function expectStandbyHas(
  { client }: ProcessInstallation,
  address: ClientConfig,
  content: Content,
): Promise<void> {
  await eventually(async () => {
    const session = await connect(address);
    try {
      expect(await contentOf(session), 'the standby').toEqual(content);
      await expectRightEntries(session);
    } finally {
      await session.end();
    }
  }, followMs);
  const { jobs } = await client.jobs({ job_type: 'copy_standby_shards' });
  const whole = await Promise.all(jobs.map(({ job_id: id }) => client.job(id)));
  expect(whole.flatMap(({ notes }) => notes.filter((note) => note.includes('copied again')))).toEqual([]);
}
