import { expect, onTestFinished, test, vi } from 'vitest';
import { clusterId, jobId } from '../../../src/base/core/ids.ts';
import { Resources } from '../../../src/base/system/resources.ts';
import type { Sql } from '../../../src/control/catalog/database/sql.ts';
import type { Services } from '../../../src/control/jobs/services.ts';
import { startScheduledDrops } from '../../../src/features/moves/manager/scheduled-drops.ts';
import { partly } from '../../support/fakes/partly.ts';

const dayMs = 86_400_000;

/** A drop is due in a day. Its user is known to XPanel, or not, only during the first round. @returns the number of drops */
async function dropsAfterTwoDays(wasUserOfXpanel: boolean): Promise<number> {
  let isUser = wasUserOfXpanel;
  let dropAt: number | null = Date.now() + dayMs;
  let drops = 0;
  const sql: Sql = {
    rows: async (_text, _values, parse) => (isUser ? [parse({})] : []),
    execute: () => expect.fail('only the old tables may be recorded'),
  };
  const former = { job: jobId(1), clusterId: clusterId(1), status: 'not_started' } as const;
  const services = partly<Services>({
    catalog: {
      database: { peek: (work) => work(sql), write: (work) => work(sql) },
      formerTables: {
        list: async () => [{ ...former, info: { database: 'shop', tables: [], dropAt } }],
        replace: async (_sql, { info }) => void (dropAt = info.dropAt),
      },
      sides: { unwritable: async () => ({ has: () => false }) },
    },
    jobs: { submit: async () => jobId((drops += 1)) },
  });
  const round = async (): Promise<void> => {
    const resources = new Resources();
    startScheduledDrops(services, resources);
    await resources.release();
  };
  await round();
  expect(drops).toBe(0);
  isUser = false;
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * dayMs);
  onTestFinished(() => clock.mockRestore());
  await round();
  return drops;
}

test('old tables are dropped when they are due', async () => {
  expect(await dropsAfterTwoDays(false)).toBe(1);
});

test('a drop that an earlier version has scheduled for XPanel does not return when its user is deleted', async () => {
  expect(await dropsAfterTwoDays(true)).toBe(0);
});
