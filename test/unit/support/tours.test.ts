import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { immediateJobs, missions } from '../../../src/main/job-types.ts';
import { tours } from '../../support/tours/all-tours.ts';

it('every registered job type has a stage in test/support/tours', () => {
  const tested = Object.values(tours).flatMap((stages) => stages.flatMap(({ jobTypes }) => jobTypes));
  expect(new Set(tested)).toEqual(new Set([...missions, ...immediateJobs].map(({ jobType }) => jobType)));
});

it.for(Object.keys(tours))('the tour %s is part of npm test', async (name) => {
  const file = join(import.meta.dirname, '../../e2e/tours', `${name}.test.ts`);
  expect(await readFile(file, 'utf8')).toMatch(new RegExp(`^testTour\\(.*tours\\.${name}\\b`, 'ms'));
});
