// @ts-check
/**
 * Entry point of the scripts in package.json. It installs
 * dependencies and compiles the sources if something has changed, then runs the task. It
 * needs only Node.js, because it runs before anything is installed.
 */
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { nodeRefusal } from '../bin/supported-node.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const installStamp = join(root, 'node_modules', '.kluster-install');
const buildStamp = join(root, 'dist', '.kluster-build');
const lockFile = join(root, '.bootstrap.lock');
const lockDeadlineSeconds = 900;
const compiled = ['src', 'scripts', 'test', 'bench', 'vitest.config.ts', 'tsconfig.json'];
const npmArguments = [
  'ci',
  '--include=dev',
  '--include=optional',
  '--ignore-scripts',
  '--no-audit',
  '--no-fund',
  // Scripts inherit the options of the npm command that runs them.
  '--global=false',
  '--location=project',
  '--dry-run=false',
];
const tsc = join('node_modules', 'typescript', 'bin', 'tsc');
/** Joins the compiled modules of the program. */
const bundler = join('dist', 'scripts', 'program', 'main.js');

/** An error that the user can fix; printed without a stack trace. */
class BootstrapError extends Error {}

/** Builds the web console if its sources have changed. */
const buildConsole = ['dist/scripts/console/main.js'];
/** What a package needs beside the program. */
const completePackage = [buildConsole, ['dist/scripts/sbom/main.js']];
/** Also what only tests need. */
const setUpForTests = ['dist/scripts/setup/main.js'];

/**
 * The commands of each task. They run in sequence until one fails.
 * @type {Record<string, (args: string[]) => string[][]>}
 */
const tasks = {
  up: (args) => [buildConsole, ['bin/kluster', 'up', ...args]],
  down: (args) => [['bin/kluster', 'down', ...args]],
  console: () => [buildConsole],
  pack: () => completePackage,
  setup: (args) => [['bin/kluster', 'setup', ...args]],
  test: (args) => [setUpForTests, buildConsole, ['node_modules/vitest/vitest.mjs', 'run', ...args]],
  'test:long': (args) => [
    [...setUpForTests, '--long'],
    buildConsole,
    ['node_modules/vitest/vitest.mjs', 'run', '--config', 'test/long/vitest.config.ts', ...args],
  ],
  'test:postgres': (args) => [setUpForTests, ['dist/scripts/test-postgres/main.js', ...args]],
  'test:all': (args) => [['dist/scripts/test-all/main.js', ...args]],
  cases: (args) => [['dist/test/cases/main.js', ...args]],
  docs: () => [['dist/scripts/docs/main.js']],
  check: (args) => [['dist/scripts/check/main.js', ...args]],
  chaos: (args) => [setUpForTests, ['dist/test/chaos/main.js', ...args]],
  sanitize: (args) => [setUpForTests, ['dist/scripts/sanitize/main.js', ...args]],
  compat: (args) => [setUpForTests, ['dist/test/compat/main.js', ...args]],
  deb: () => [...completePackage, ['dist/scripts/deb/main.js']],
  systems: (args) => [['dist/scripts/systems/main.js', ...args]],
  bench: (args) => [setUpForTests, ['dist/bench/main.js', ...args]],
};

/** What node_modules was installed from; another Node ABI or processor needs other native packages. */
function wantedInstall() {
  const hash = createHash('sha256');
  hash.update(readFileSync(join(root, 'package-lock.json')));
  hash.update(`${process.platform} ${process.arch} ${process.versions.modules}`);
  return hash.digest('hex');
}

/** Path, size and time of every source file, and the compiler. */
function wantedBuild() {
  const hash = createHash('sha256').update(wantedInstall());
  for (const name of compiled) addToHash(hash, name);
  return hash.digest('hex');
}

/** @param {import('node:crypto').Hash} hash @param {string} name */
function addToHash(hash, name) {
  const found = statSync(join(root, name), { throwIfNoEntry: false });
  if (found === undefined) return;
  if (found.isDirectory()) {
    for (const child of readdirSync(join(root, name)).sort()) addToHash(hash, join(name, child));
  } else {
    hash.update(`${name} ${found.size} ${found.mtimeMs}\n`);
  }
}

/** @param {string} stamp @param {string} wanted */
function isStamped(stamp, wanted) {
  return existsSync(stamp) && readFileSync(stamp, 'utf8') === wanted;
}

/**
 * Written last, and by a rename: so the work is complete if the stamp exists.
 * @param {string} stamp @param {string} wanted
 */
function writeStamp(stamp, wanted) {
  mkdirSync(dirname(stamp), { recursive: true });
  writeFileSync(`${stamp}.new`, wanted);
  renameSync(`${stamp}.new`, stamp);
}

/**
 * Runs `work` while no other process prepares this checkout. The kernel's lock (flock(2)) belongs to the open
 * file, so it cannot become stale. Child processes inherit the file: if this process is killed, the lock
 * lasts until they have ended. The file contains the process id, for people.
 * @param {(file: number) => void} work
 */
function whileLocked(work) {
  const file = openLock();
  try {
    if (!flock(file, 0)) {
      say(
        `waiting for another bootstrap in this checkout (process ${readFileSync(lockFile, 'utf8').trim()})`,
      );
      if (!flock(file, lockDeadlineSeconds))
        throw new BootstrapError(`${lockFile} is still held after ${lockDeadlineSeconds} s.`);
    }
    writeFileSync(lockFile, `${process.pid}\n`);
    work(file);
  } finally {
    closeSync(file);
  }
}

function openLock() {
  try {
    return openSync(lockFile, 'a+');
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new BootstrapError(
      `${root} has to be installed or compiled again, by a user who may write it: ${reason}`,
    );
  }
}

/**
 * flock(1) locks the inherited open file; the lock stays after flock has ended.
 * @param {number} file @param {number} seconds
 */
function flock(file, seconds) {
  const stdio = /** @type {const} */ (['ignore', 'ignore', 'inherit']);
  const { error, status } = spawnSync('flock', ['--exclusive', '--timeout', `${seconds}`, '3'], {
    stdio: [...stdio, file],
  });
  if (error) throw new BootstrapError(`flock (of util-linux) cannot be run: ${error.message}`);
  return status === 0;
}

/**
 * Compiling needs the development dependencies, also if NODE_ENV or the npm configuration exclude them.
 * @param {number} lock
 */
function install(lock) {
  const wanted = wantedInstall();
  if (isStamped(installStamp, wanted)) return;
  say('installing dependencies (npm ci)');
  const environment = { ...process.env };
  delete environment['NODE_ENV'];
  rmSync(installStamp, { force: true });
  const { error, status, signal } = spawnSync('npm', npmArguments, {
    cwd: root,
    env: environment,
    stdio: ['ignore', 2, 2, lock],
  });
  if (error) throw new BootstrapError(`npm cannot be run: ${error.message}`);
  if (status !== 0) {
    throw new BootstrapError(`npm ci failed (${signal ?? `status ${status}`}); see its messages above.`);
  }
  writeStamp(installStamp, wanted);
}

/**
 * @param {number} lock @param {boolean} quietly
 * @returns {boolean} false when there are compile errors
 */
function build(lock, quietly) {
  const wanted = wantedBuild();
  if (isStamped(buildStamp, wanted)) return true;
  say('compiling');
  const messages = quietly ? 'ignore' : 2;
  // With several threads, types are checked repeatedly: this needs three times the processor time, and is not
  // faster on two cores.
  const steps = [[tsc, '-p', 'tsconfig.json', '--singleThreaded'], [bundler]];
  const isBuilt = steps.every(
    (step) =>
      spawnSync(process.execPath, step, { cwd: root, stdio: ['ignore', messages, messages, lock] }).status ===
      0,
  );
  if (isBuilt) writeStamp(buildStamp, wanted);
  return isBuilt;
}

/** @param {string} task */
function prepare(task) {
  // A package must not contain what was compiled from sources that no longer exist.
  if (task === 'pack')
    whileLocked(() => {
      for (const name of ['src', '.tsbuildinfo', '.kluster-build'])
        rmSync(join(root, 'dist', name), { recursive: true, force: true });
    });
  if (!isStamped(installStamp, wantedInstall()) || !isStamped(buildStamp, wantedBuild())) {
    whileLocked((lock) => {
      install(lock);
      // `check` reports compile errors itself, together with those of the other checks.
      const isCheck = task === 'check';
      if (!build(lock, isCheck) && !isCheck)
        throw new BootstrapError('The sources do not compile; see the messages above.');
    });
  }
}

/**
 * Runs a script of the project with this Node.js.
 * @param {string[]} command
 * @returns {Promise<{ status: number | null, signal: NodeJS.Signals | null }>}
 */
function run(command) {
  const [script = '', ...args] = command;
  // Paths given to `up` and `down` are relative to the user's directory. Other tools look for their files in
  // the root directory.
  const cwd = script.startsWith('bin/') ? process.cwd() : root;
  const child = spawn(process.execPath, [join(root, script), ...args], { cwd, stdio: 'inherit' });
  /** @type {NodeJS.Signals[]} */
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];
  const forward = signals.map((signal) => {
    // A terminal sends SIGINT to the whole process group, so the child has received it already.
    const handler = () => (signal === 'SIGINT' && process.stdin.isTTY ? undefined : child.kill(signal));
    process.on(signal, handler);
    return () => process.removeListener(signal, handler);
  });
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (status, signal) => {
      for (const stop of forward) stop();
      resolve({ status, signal });
    });
  });
}

/** @param {string} text */
function say(text) {
  process.stderr.write(`kluster: ${text}\n`);
}

async function main() {
  const [task = '', ...args] = process.argv.slice(2);
  const commands = tasks[task];
  if (commands === undefined) {
    throw new BootstrapError(`usage: node scripts/bootstrap.mjs ${Object.keys(tasks).join('|')} [argument…]`);
  }
  const refusal = nodeRefusal();
  if (refusal !== undefined) throw new BootstrapError(refusal);
  prepare(task);
  for (const command of commands(args)) {
    const { status, signal } = await run(command);
    // Ends with the same signal, so that the caller sees the cause.
    if (signal !== null) process.kill(process.pid, signal);
    process.exitCode = status ?? 1;
    if (status !== 0) return;
  }
}

try {
  await main();
} catch (error) {
  if (!(error instanceof BootstrapError)) throw error;
  say(error.message);
  process.exitCode = 1;
}
