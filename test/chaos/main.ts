import { randomInt } from 'node:crypto';
import { chown } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { withWorkspace } from '../../bench/support/workspace.ts';
import { engineUser } from '../../src/base/engines/installation/installation.ts';
import { chaos } from './support/chaos-run.ts';
import { missionCases } from './support/mission-cases.ts';
import { chosen, tally } from './support/deck.ts';
import { faults } from './support/faults.ts';
import { whyNot } from './support/possible.ts';
import { sweepInLanes } from './support/lanes.ts';
import { everyAttempt, victims, ways, type Victim, type Way } from './support/attempt.ts';
import { Timeline } from './support/timeline.ts';

/** Each installation needs its own ports; there are enough for this number. */
const mostAtOnce = 6;

interface Order {
  /** Default: ten for faults, unlimited for a sweep. */
  readonly minutes: number | null;
  readonly seed: number;
  /** Words in the names of faults; empty: all faults. */
  readonly words: readonly string[];
  readonly sweep: boolean;
  readonly victims: readonly Victim[];
  readonly ways: readonly Way[];
  /** Null: all jobs. */
  readonly jobs: ReadonlySet<string> | null;
  /** Only every n-th fault point is used. */
  readonly oneIn: number;
  /** Number of parallel installations of a sweep. */
  readonly atOnce: number;
  /** Null: logs are deleted. */
  readonly logs: string | null;
}

/**
 * `npm run chaos -- [--minutes <number>] [--seed <number>] [--faults <words>]`: causes faults in an order
 * that depends on the seed. With words (`disk,clock`), only faults with one of them in their names.
 *
 * `npm run chaos -- --sweep [--victims manager,agent,engine,metadata] [--ways undone,done] [--jobs <job
 * types, or names of cases>] [--one-in <number>] [--at-once <number>] [--minutes <number>] [--logs
 * <directory>]`: runs jobs of every type, successful and failing ones, and kills the manager at every (or
 * every n-th) fault point; then agents, engines and the metadata server. Starts nothing new after
 * `--minutes`. Logs of installations with errors are kept in the directory.
 */
function options(): Order {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string' },
      seed: { type: 'string' },
      faults: { type: 'string' },
      sweep: { type: 'boolean', default: false },
      victims: { type: 'string', default: victims.join(',') },
      ways: { type: 'string', default: ways.join(',') },
      jobs: { type: 'string' },
      'one-in': { type: 'string', default: '1' },
      'at-once': { type: 'string', default: '1' },
      logs: { type: 'string' },
    },
  });
  const seed = Number(values.seed ?? randomInt(1_000_000));
  if (!Number.isSafeInteger(seed)) throw new TypeError(`--seed ${String(values.seed)} is not a whole number`);
  return {
    minutes: values.minutes === undefined ? null : positive('minutes', values.minutes),
    seed,
    words: chosenWords(values.faults),
    sweep: values.sweep,
    victims: values.victims.split(',').map((text) => oneOf('victims', victims, text)),
    ways: values.ways.split(',').map((text) => oneOf('ways', ways, text)),
    jobs: values.jobs === undefined ? null : namesOf(values.jobs),
    oneIn: count('one-in', values['one-in']),
    atOnce: Math.min(count('at-once', values['at-once']), mostAtOnce),
    logs: values.logs ?? null,
  };
}

function positive(option: string, text: string): number {
  const number = Number(text);
  if (!(number > 0)) throw new TypeError(`--${option} ${text} is not a positive number`);
  return number;
}

function count(option: string, text: string): number {
  const number = positive(option, text);
  if (!Number.isSafeInteger(number)) throw new TypeError(`--${option} ${text} is not a whole number`);
  return number;
}

function namesOf(text: string): ReadonlySet<string> {
  const names = text.split(',');
  const known = new Set(missionCases.flatMap(({ name, jobType }) => [name, jobType]));
  const unknown = names.find((name) => !known.has(name));
  if (unknown !== undefined) throw new TypeError(`--jobs ${unknown} is none of ${[...known].join(', ')}`);
  return new Set(names);
}

function oneOf<Name extends string>(option: string, names: readonly Name[], text: string): Name {
  const found = names.find((one) => one === text);
  if (found === undefined) throw new TypeError(`--${option} ${text} is none of ${names.join(', ')}`);
  return found;
}

function chosenWords(text: string | undefined): readonly string[] {
  const words = text?.split(',').map((word) => word.trim()) ?? [];
  chosen(Object.keys(faults), words);
  return words;
}

const sum = (counts: ReadonlyMap<string, number>): number =>
  [...counts.values()].reduce((total, count) => total + count, 0);

const say = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

async function main(): Promise<void> {
  const order = options();
  const impossible = order.sweep ? null : await whyNot();
  if (impossible !== null) throw new TypeError(impossible);
  // The directory of a sweep must belong to root: agents refuse a backup storage that another user could replace.
  if (order.sweep) await withWorkspace([], (directory, signal) => sweepAll(directory, order, signal));
  else await inDirectory((directory) => faultsFor(directory, order));
}

async function sweepAll(directory: string, order: Order, signal: AbortSignal): Promise<void> {
  say(`sweep: killing ${order.victims.join(', ')}; seed ${String(order.seed)}`);
  const { seed, atOnce, minutes, logs } = order;
  const attempts = order.victims
    .flatMap((victim) => everyAttempt(victim, order.jobs, order.oneIn))
    .filter(({ way }) => order.ways.includes(way));
  const budgetMs = minutes === null ? Infinity : minutes * 60_000;
  const { begun, kills, failures } = await sweepInLanes({
    directory,
    atOnce,
    attempts,
    seed,
    budgetMs,
    signal,
    note: say,
    ...(logs === null ? {} : { logs }),
  });
  say(
    `sweep: ${String(begun)} of ${String(attempts.length)} attempts, ${String(kills)} kills, ` +
      `${String(failures.length)} failures`,
  );
  if (failures.length > 0) process.exitCode = 1;
}

async function faultsFor(directory: string, order: Order): Promise<void> {
  const { seed, words } = order;
  const minutes = order.minutes ?? 10;
  say(`chaos: seed ${String(seed)}, ${String(minutes)} minutes of faults`);
  const timeline = new Timeline(say);
  const result = await chaos({ seed, milliseconds: minutes * 60_000, directory, timeline, words });
  for (const line of tally(result.faults)) say(line);
  for (const text of result.broken) say(`BROKEN: ${text}`);
  say(
    `chaos: seed ${String(seed)}: ${String(sum(result.faults))} faults, ${String(result.acknowledged)} acknowledged writes, ` +
      `${String(result.rounds)} looks, ${String(result.broken.length)} rules broken`,
  );
  if (result.broken.length > 0) process.exitCode = 1;
}

/** Runs `work` with a directory that engines can use. An interruption ends all their processes. */
async function inDirectory(work: (directory: string) => Promise<void>): Promise<void> {
  const { uid, gid } = await engineUser();
  await withWorkspace([], async (directory) => {
    await chown(directory, uid, gid);
    await work(directory);
  });
}

try {
  await main();
} catch (error) {
  if (!(error instanceof TypeError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 2;
}
