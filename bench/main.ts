import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { packageRoot } from '../src/system/package-root.ts';
import { benches } from './benches.ts';
import type { BenchOptions } from './options.ts';
import { withForeignLoad } from './page/foreign-load.ts';
import { sectionOf } from './page/sections.ts';
import { commitOf, loadRefusal, thisMachine, writeResult } from './page/write.ts';

/** `npm run bench -- <name>…`: runs these benchmarks, or lists all. */
const usage =
  `usage: npm run bench -- ${Object.keys(benches).join(' | ')} [--rounds <number>] [--agents <number>] ` +
  '[--megabytes <number>] [--rows <number>] [--only <pattern>] [--ha-mode rbr|mgr] [--quick | --write]';
/** In ms; a look at the load before a run, which may take minutes. */
const firstLookMs = 2000;

interface Order {
  readonly names: readonly string[];
  readonly options: BenchOptions;
  /** The options as they were given, without `--write`. */
  readonly flags: readonly string[];
  /** Puts the results into docs/benchmarks.md. */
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
      quick: { type: 'boolean', default: false },
      write: { type: 'boolean', default: false },
    },
  });
  const unknown = names.filter((name) => !Object.hasOwn(benches, name));
  if (names.length === 0) throw new TypeError('which benchmark?');
  if (unknown.length > 0) throw new TypeError(`there is no benchmark ${unknown.join(', ')}`);
  const { write, quick, ...given } = values;
  if (write && quick) throw new TypeError('--write does not take the figures of --quick, which mean nothing');
  const flags = [
    ...Object.entries(given).flatMap(([name, value]) => [`--${name}`, value]),
    ...(quick ? ['--quick'] : []),
  ];
  const rounds = positive('--rounds', values.rounds);
  const agents = positive('--agents', values.agents);
  const megabytes = positive('--megabytes', values.megabytes);
  const rows = positive('--rows', values.rows);
  const only = patternOf(values.only);
  const haMode = haModeOf(values['ha-mode']);
  return { names, options: { rounds, agents, megabytes, rows, only, haMode, quick }, flags, write };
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

/** @returns why the result was not written although this was ordered */
async function run(name: string, { options, flags, write }: Order): Promise<string | undefined> {
  const bench = benches[name];
  if (bench === undefined) throw new Error(`there is no benchmark ${name}`);
  if (write) {
    const refusal = loadRefusal((await withForeignLoad(() => sleep(firstLookMs))).foreignCores);
    if (refusal !== undefined) return refusal;
  }
  const known = {
    words: [name, ...flags],
    // Only --write needs git.
    commit: write ? await commitOf(packageRoot()) : 'not noted',
    machine: await thisMachine(),
  };
  const { value: result, foreignCores } = await withForeignLoad(() => bench(options));
  const circumstances = { ...known, date: new Date(), foreignCores };
  // The last line of the standard output stays the JSON.
  console.error(`\n${sectionOf(result, circumstances)}\n\n${result.headline ?? ''}`);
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
    console.error(`${name}: docs/benchmarks.md is not changed, because ${refusal}.`);
    process.exitCode = 1;
  }
}
