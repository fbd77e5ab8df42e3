import { expect, it } from 'vitest';
import { startComputeNode } from '../../support/compute-node.ts';
import { seedsOf } from '../../support/lifetime/seeds.ts';
import { compareSchedules } from '../../support/schedules/compare.ts';
import { Stage } from '../../support/schedules/stage.ts';
import { startSecondComputeNode } from '../../support/second-compute-node.ts';

const port = 29_830;
const seeds = seedsOf(process.env['KLUSTER_TEST_SCHEDULES'] ?? '0-4999');

it(
  'gives the rows, errors and waits of PostgreSQL in generated schedules',
  { timeout: 600_000 + seeds.length * 1000 },
  async () => {
    const first = await startComputeNode(port);
    const stage = await Stage.open(first, await startSecondComputeNode(first, 2, port + 1), port + 2);
    const { summary, faults } = await compareSchedules(stage, seeds, { showsKnown: true });
    console.log([summary, ...faults].join('\n'));
    expect(faults.map((fault) => fault.split('\n')[0])).toEqual([]);
  },
);
