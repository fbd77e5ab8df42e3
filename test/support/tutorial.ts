import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { packageRoot } from '../../src/base/system/package-root.ts';

/** Commands of a page, and the output that the page shows for them. */
export interface Example {
  readonly commands: string;
  readonly shown: readonly string[];
}

const block = /(<!-- not tested.*?-->\n+)?^```(sh|text)\n(.*?)^```$/gms;

/** Each `sh` block, with the `text` blocks after it. */
export function examplesOf(page: string): readonly Example[] {
  const examples: { commands: string; shown: string[] }[] = [];
  for (const [, untested, language, content = ''] of page.matchAll(block)) {
    if (untested !== undefined) continue;
    if (language === 'sh') examples.push({ commands: content, shown: [] });
    else examples.at(-1)?.shown.push(...content.trimEnd().split('\n'));
  }
  return examples;
}

/** Ids of jobs, numbers of several characters, the space between columns, and `…` for what the page leaves out. */
const variable = /((?<=\bjob )\d+|\d[\d.:-]*\d|\s+|…)/;

function patternOf(line: string): RegExp {
  const parts = line.trim().split(variable);
  const source = parts.map((part, index) => {
    if (index % 2 === 0) return part.replaceAll(/[\\^$.*+?()[\]{}|]/g, String.raw`\$&`);
    if (part === '…') return '.*';
    return /\d/.test(part) ? String.raw`[\d.:-]+` : String.raw`\s+`;
  });
  return new RegExp(source.join(''));
}

/** The first shown line that was not printed after the lines before it. */
export function missingLine(shown: readonly string[], printed: string): string | undefined {
  const lines = printed.split('\n');
  return shown.find((line) => {
    const found = lines.findIndex((candidate) => patternOf(line).test(candidate));
    lines.splice(0, found + 1);
    return found === -1;
  });
}

const defaultHome = '/var/lib/kluster';
const separator = '=== next example ===';

/** Runs a script as a reader does in a terminal. `entering`: a program that runs bash elsewhere. */
async function runInTerminal(
  script: string,
  environment: NodeJS.ProcessEnv,
  { entering = [], typed = '' }: { readonly entering?: readonly string[]; readonly typed?: string } = {},
): Promise<string> {
  const [program, ...words] = [...entering, 'bash', '-c', `exec 2>&1\nset -eo pipefail\n${script}`] as const;
  const child = spawn(program, words, {
    cwd: packageRoot(),
    env: { ...process.env, ...environment },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  // Most programs read nothing.
  child.stdin.on('error', () => undefined).end(typed);
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  const exitCode = await new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  if (exitCode !== 0) throw new Error(`a command ended with status ${String(exitCode)}:\n${output}`);
  return output;
}

/**
 * Runs all commands of a page in one shell.
 * @param home used instead of the default one
 * @returns what each example has printed
 */
export async function runTutorial(page: string, home: string): Promise<readonly string[]> {
  const commands = examplesOf(page).map((example) =>
    example.commands
      .replaceAll(defaultHome, home)
      // The sources were compiled before the tests, and must not change while they run.
      .replaceAll(/\bnpm run (up|down)( --)?/g, 'bin/kluster $1'),
  );
  const script = ['', ...commands].join(`\necho '${separator}'\n`);
  const output = await runInTerminal(script, { KLUSTER_HOME: home });
  const printed = output.replaceAll(home, defaultHome).replaceAll(` --home ${defaultHome} `, ' ');
  return printed.split(`${separator}\n`).slice(1);
}

const machineScript = 'docs/tutorials/machine.sh';
const machineLine = /^# machine (\d)$/m;
const invitation = /^kluster-(invitation|standby)-.*$/m;

/** The machines that a page uses; none for a page whose commands run in one terminal. */
export const machinesOf = (page: string): readonly string[] => [
  ...new Set(examplesOf(page).flatMap(({ commands }) => machineLine.exec(commands)?.[1] ?? [])),
];

/**
 * Runs each example of a page on the small machine that its first line names. An invitation that an example has printed
 * is pasted into the next one.
 * @param homes directory for the files of all machines
 * @returns what each example has printed
 */
export async function runOnMachines(page: string, homes: string): Promise<readonly string[]> {
  const printed: string[] = [];
  for (const { commands } of examplesOf(page)) {
    const entering = [machineScript, machineLine.exec(commands)?.[1] ?? ''];
    const typed = `${invitation.exec(printed.at(-1) ?? '')?.[0] ?? ''}\n`;
    printed.push(await runInTerminal(commands, { KLUSTER_HOMES: homes }, { entering, typed }));
  }
  return printed;
}

/** Ends everything on these machines, and removes them. */
export async function removeMachines(machines: readonly string[], homes: string): Promise<void> {
  const commands = machines.map((machine) => `${machineScript} ${machine} kluster down --purge\n`);
  await runInTerminal(`${commands.join('')}${machineScript} remove`, { KLUSTER_HOMES: homes });
}

interface Page {
  readonly name: string;
  readonly text: string;
}

/** All tutorials, in the order in which the README names them. */
export async function tutorials(): Promise<readonly Page[]> {
  const read = (path: string): Promise<string> => readFile(join(packageRoot(), path), 'utf8');
  const links = (await read('README.md')).matchAll(/\]\((docs\/tutorials\/[\w-]+\.md)\)/g);
  const paths = [...new Set(Array.from(links, ([, path = '']) => path))];
  return Promise.all(paths.map(async (path) => ({ name: basename(path), text: await read(path) })));
}
