import { expect, it } from 'vitest';
import { missions } from '../../../src/main/job-types.ts';
import { missionCases, testedElsewhere } from '../../chaos/support/mission-cases.ts';

it('a job of every type takes part in the sweep of fault points', () => {
  const cases = new Set([...testedElsewhere, ...missionCases.map(({ jobType }) => jobType)]);
  expect(cases).toEqual(new Set(missions.map(({ jobType }) => jobType)));
});

it('cases have unique names, and refer to existing cases of their part', () => {
  const names = missionCases.map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
  for (const { part, needs = [], ends = [] } of missionCases) {
    const ofPart = missionCases.filter((one) => one.part === part).map(({ name }) => name);
    expect(ofPart).toEqual(expect.arrayContaining([...needs, ...ends]));
  }
});
