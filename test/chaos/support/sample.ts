import type { SweepPart } from './mission-case.ts';
import { missionCases } from './mission-cases.ts';
import { Random } from './random.ts';
import { everyAttempt, victims, type Attempt } from './attempt.ts';

/** Number of jobs in the sample for a normal test run; the sample depends only on the seed. */
const jobsPerRun = 7;
/** Every tenth fault point: about two points of a job with ten steps. */
const oneIn = 10;
/** For jobs with one or two steps. */
const oneInOfFew = 4;
const fewSteps = new Set(missionCases.filter(({ part }) => part === 'machines').map(({ name }) => name));

/** Attempts of some job types in the order of `missionCases`. Each sample creates and deletes a cluster. */
function sampledAttempts(seed: number): readonly Attempt[] {
  const random = new Random(seed);
  const always = new Set(['create_cluster', 'delete_cluster']);
  // Cases of the metadata cluster leave servers that other cases do not expect. Proxies need a cluster of their own,
  // and updates other versions of MySQL.
  const apart = new Set<SweepPart>(['metadata', 'proxies', 'updates']);
  const others = missionCases.filter(({ name, part }) => !always.has(name) && !apart.has(part));
  const chosen = new Set([
    ...always,
    ...random
      .shuffled(others)
      .slice(0, jobsPerRun)
      .map((one) => one.name),
  ]);
  return missionCases
    .filter(({ name }) => chosen.has(name))
    .map((mission) => ({
      mission,
      victim: random.pick(victims),
      way: random.next() < 0.3 ? ('undone' as const) : ('done' as const),
      oneIn: fewSteps.has(mission.name) ? oneInOfFew : oneIn,
    }));
}

/** Selected by an environment variable: `all`, a seed, or the default. */
export function attemptsOf(
  wish: string | undefined,
  defaultSeed: number,
): { seed: number; attempts: readonly Attempt[] } {
  if (wish === 'all') {
    return { seed: defaultSeed, attempts: victims.flatMap((victim) => everyAttempt(victim, null, 1)) };
  }
  const seed = wish === undefined || wish === '' ? defaultSeed : Number(wish);
  if (!Number.isSafeInteger(seed))
    throw new TypeError(`KLUSTER_KILLS is ${String(wish)}: neither "all" nor a seed`);
  return { seed, attempts: sampledAttempts(seed) };
}
