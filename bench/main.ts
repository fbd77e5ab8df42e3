import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { packageRoot } from '../src/base/system/package-root.ts';
import { benches, partsOfDistributed } from './benches.ts';
import { peerLogin, peerProcesses } from './distributed/peer.ts';
import type { BenchOptions } from './options.ts';
import { withForeignLoad } from './page/foreign-load.ts';
import { sectionOf } from './page/sections.ts';
import { commitOf, loadRefusal, thisMachine, writeResult } from './page/write.ts';

const commands = { ...benches, ...partsOfDistributed };
/** `npm run bench -- <name>…`: runs these benchmarks, or lists all. */
const usage =
  `usage: npm run bench -- ${Object.keys(commands).join(' | ')} [--rounds <number>] [--agents <number>] ` +
  '[--megabytes <number>] [--rows <number>] [--only <pattern>] [--ha-mode rbr|mgr] ' +
  '[--scale <number>] [--peer <URL>] [--go-tpc <path>] [--quick | --write]';
/** The page does not show the addresses and paths of one machine. */
const placeholders: Readonly<Record<string, string>> = { peer: 'URL', 'go-tpc': 'PATH' };
/** In ms; a look at the load before a run, which may take minutes. */
const firstLookMs = 2000;

interface Order {
  readonly names: readonly string[];
  readonly options: BenchOptions;
  /** The options as they were given, without `--write`. */
  readonly flags: readonly string[];
  /** Puts the results into docs/reference/benchmarks.md. */
  readonly write: boolean;
}

/** Throws a TypeError for invalid arguments. */
function orderOf(args: readonly string[]): Order {
  const { values, positionals: names } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      rounds: { type: 'string' },
      agents: { type: 'string' },
      megabytes: { type: 'string' },
      rows: { type: 'string' },
      only: { type: 'string' },
      'ha-mode': { type: 'string' },
      scale: { type: 'string' },
      peer: { type: 'string' },
      'go-tpc': { type: 'string' },
      quick: { type: 'boolean', default: false },
      write: { type: 'boolean', default: false },
    },
  });
  const unknown = names.filter((name) => !Object.hasOwn(commands, name));
  if (names.length === 0) throw new TypeError('which benchmark?');
  if (unknown.length > 0) throw new TypeError(`there is no benchmark ${unknown.join(', ')}`);
  const { write, quick, ...given } = values;
  if (write && quick) throw new TypeError('--write does not take the figures of --quick, which mean nothing');
  const flags = [
    ...Object.entries(given).flatMap(([name, value]) => [`--${name}`, placeholders[name] ?? value]),
    ...(quick ? ['--quick'] : []),
  ];
  const rounds = positive('--rounds', values.rounds);
  const agents = positive('--agents', values.agents);
  const megabytes = positive('--megabytes', values.megabytes);
  const rows = positive('--rows', values.rows);
  const only = patternOf(values.only);
  const haMode = haModeOf(values['ha-mode']);
  const scale = scaleOf(values.scale);
  const peer = values.peer === undefined ? undefined : peerLogin(values.peer, process.env);
  const goTpc = programOf('--go-tpc', values['go-tpc']);
  const options = { rounds, agents, megabytes, rows, only, haMode, scale, peer, goTpc, quick };
  if (write) for (const name of names) requireSection(name, options);
  return { names, options, flags, write };
}

/** Each figure is on the page once. */
function requireSection(name: string, { scale, only }: BenchOptions): void {
  if (Object.hasOwn(partsOfDistributed, name) || (name === 'tpch' && scale !== 1))
    throw new TypeError(
      `the figures of ${name} are written by "distributed --write", and by "tpch --scale 1 --write"`,
    );
  if (['distributed', 'tpch'].includes(name) && only !== undefined)
    throw new TypeError(`--write needs all queries of ${name}. Leave out --only`);
}

function scaleOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const scale = Number(text);
  if (!(scale >= 0.01 && scale <= 100))
    throw new TypeError(`--scale ${text} is not a number from 0.01 to 100`);
  return scale;
}

function programOf(option: string, path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isFile() !== true || (found.mode & 0o111) === 0)
    throw new TypeError(`${option} ${path} is not the path of a program`);
  return resolve(path);
}

function haModeOf(text: string | undefined): BenchOptions['haMode'] {
  if (text === undefined || text === 'rbr' || text === 'mgr') return text;
  throw new TypeError(`--ha-mode ${text} is neither rbr nor mgr`);
}

function patternOf(text: string | undefined): RegExp | undefined {
  try {
    return text === undefined ? undefined : new RegExp(text, 'i');
  } catch (error) {
    throw new TypeError(`--only ${text ?? ''} is not a regular expression`, { cause: error });
  }
}

function positive(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const number = Number(text);
  if (!(Number.isInteger(number) && number > 0)) {
    throw new TypeError(`${option} ${text} is not a positive whole number`);
  }
  return number;
}

function readOrder(): Order | undefined {
  try {
    return orderOf(process.argv.slice(2));
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    console.error(error.message);
    return undefined;
  }
}

/** @returns why the result is not fit for the page */
async function run(name: string, { options, flags, write }: Order): Promise<string | undefined> {
  const bench = commands[name];
  if (bench === undefined) throw new Error(`there is no benchmark ${name}`);
  const guests = options.peer === undefined ? [] : await peerProcesses(options.peer);
  if (write) {
    const refusal = loadRefusal((await withForeignLoad(() => sleep(firstLookMs), guests)).foreignCores);
    if (refusal !== undefined) return refusal;
  }
  const known = {
    words: [name, ...flags],
    // Only --write needs git.
    commit: write ? await commitOf(packageRoot()) : 'not noted',
    machine: await thisMachine(),
  };
  const { value: result, foreignCores } = await withForeignLoad(() => bench(options), guests);
  const circumstances = { ...known, date: new Date(), foreignCores };
  // The last line of the standard output stays the JSON.
  console.error(`\n${sectionOf(result, circumstances)}\n\n${result.headline ?? ''}`);
  const { faults = [] } = result;
  if (faults.length > 0) return `the run has found faults:\n${faults.join('\n')}`;
  return write ? writeResult(packageRoot(), result, circumstances) : undefined;
}

const order = readOrder();
if (order === undefined) {
  console.error(usage);
  process.exitCode = 2;
} else {
  for (const name of order.names) {
    const refusal = await run(name, order);
    if (refusal === undefined) continue;
    console.error(`${name}: docs/reference/benchmarks.md is not changed, because ${refusal}.`);
    process.exitCode = 1;
  }
}
