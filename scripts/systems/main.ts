import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { packageRoot } from '../../src/base/system/package-root.ts';
import { packageVersion } from '../../src/base/system/package-version.ts';
import { codenameOfThisMachine, mirrorOfThisMachine } from '../../src/control/setup/private-apt.ts';
import { SetupError } from '../../src/control/setup/report.ts';
import { runOrFail } from '../../src/control/setup/run-program.ts';
import { buildExtensionPackage } from '../deb/extension-package.ts';
import { buildProgramPackage } from '../deb/program-package.ts';
import { inRoot } from './root.ts';

/**
 * `npm run systems [-- suite…]`: installs the packages of this checkout on a fresh Debian of each suite, creates a
 * cluster there, updates it, and removes everything. Needs root, and minutes for each suite. The Debian packages fit the
 * release of this machine; on all others it is the npm package. The suite `conda` is an ordinary user with the npm package and
 * this machine's micromamba, on a Debian 12 without apt.
 */
const usual = ['bookworm', 'trixie', 'testing', 'conda'];
const [firstDay, later] = ['first-day.sh', 'later.sh'] as const;
const deadlineMs = 60 * 60_000;
/** `ip` starts the loopback device for the test. */
const systemPackages = 'ca-certificates,iproute2';
/** What Node.js needs beyond a minimal system. */
const nodeLibraries = 'libatomic1';
/** Files that this machine needs to reach its mirrors and registries. */
const networkFiles = ['/etc/resolv.conf', '/etc/hosts', '/etc/ssl/certs/ca-certificates.crt'];
/** The Debian packages need the updates that this machine has, and debootstrap adds no source of updates. */
const packageSources = [
  '/etc/apt/sources.list',
  '/etc/apt/sources.list.d',
  '/etc/apt/keyrings',
  '/etc/apt/trusted.gpg.d',
  '/usr/share/keyrings',
];

interface Packages {
  /** The script that installs them. */
  readonly script: 'npm.sh' | 'deb.sh';
  readonly present: readonly string[];
  /** The program with a higher version. */
  readonly newer: string;
}

const say = (line: string): void => void process.stdout.write(`systems: ${line}\n`);

async function makeRoot(root: string, suite: string, { script, present, newer }: Packages): Promise<void> {
  const mirror = await mirrorOfThisMachine();
  // The README requires Node.js and npm for the npm package.
  const included = script === 'npm.sh' ? `${systemPackages},${nodeLibraries}` : systemPackages;
  await runOrFail(
    ['debootstrap', '--variant=minbase', `--include=${included}`, suite, root, mirror],
    'Run `apt-get install debootstrap`.',
    { deadlineMs },
  );
  // Proxies, certificates and similar settings, which its apt needs too.
  const settings = (await runOrFail(['apt-config', 'dump'], 'This has to run on Debian.')).split('\n');
  const acquire = settings.filter((line) => line.startsWith('Acquire::'));
  await writeFile(join(root, 'etc/apt/apt.conf.d/90machine'), `${acquire.join('\n')}\n`);
  const copied = [...networkFiles, ...(script === 'deb.sh' ? packageSources.filter(existsSync) : [])];
  for (const file of copied) await cp(file, join(root, file), { dereference: true, recursive: true });
  if (script === 'npm.sh') await copyNode(root);
  for (const file of [...present, newer]) await cp(file, join(root, 'root', basename(file)));
}

/** Debian's Node.js is too old, so users install a newer one. The test copies the one of this machine, with its npm. */
async function copyNode(root: string): Promise<void> {
  const npm = dirname(dirname(await realpath(join(dirname(process.execPath), 'npm'))));
  const target = join(root, 'usr/local/lib/node_modules/npm');
  await mkdir(dirname(target), { recursive: true });
  await cp(npm, target, { recursive: true });
  await symlink('../lib/node_modules/npm/bin/npm-cli.js', join(root, 'usr/local/bin/npm'));
  await cp(process.execPath, join(root, 'usr/local/bin/node'));
}

/** The first script uses the network of this machine, the second one only the loopback device. */
async function tryOut(root: string, { script, present, newer }: Packages): Promise<void> {
  for (const name of [firstDay, later, script])
    await cp(join(packageRoot(), 'scripts/systems', name), join(root, 'root', name));
  const inHome = (file: string): string => `./${basename(file)}`;
  await inRoot(root, { network: true }, [['sh', firstDay, script, ...present.map(inHome)]]);
  const printed = await inRoot(root, { network: false }, [['sh', later, script, inHome(newer)]]);
  const row = /^1\|pear\|version .*$/m.exec(printed)?.[0];
  if (row === undefined) throw new SetupError(`the row did not come back: ${printed}`, 'Look at the output.');
  say(`the row came back: ${row}`);
}

/** Needs the network all the time. */
async function tryWithConda(root: string, { present: [npmPackage = ''] }: Packages): Promise<void> {
  const micromamba = await runOrFail(['which', 'micromamba'], 'Install micromamba.');
  await cp(micromamba.trim(), join(root, 'opt/conda/micromamba'), { dereference: true });
  await cp(npmPackage, join(root, 'opt/kluster.tgz'));
  await cp(join(packageRoot(), 'scripts/systems/conda.sh'), join(root, 'opt/conda.sh'));
  const asUser = ['runuser', '--user', 'visitor', '--', 'env', '--chdir=/home/visitor'];
  const printed = await inRoot(root, { network: true }, [
    ['useradd', '--create-home', 'visitor'],
    ['dpkg', '--purge', '--force-all', 'apt'],
    ['rm', '--recursive', '--force', '/etc/apt', '/usr/bin/dpkg', '/usr/bin/dpkg-deb'],
    [...asUser, 'sh', '/opt/conda.sh', '/opt/kluster.tgz', '/opt/conda'],
  ]);
  say(printed.trim().split('\n').at(-1) ?? '');
}

async function trySuite(suite: string, packages: Packages): Promise<boolean> {
  const directory = await mkdtemp(join(tmpdir(), `kluster-${suite}-`));
  const began = Date.now();
  try {
    const root = join(directory, 'root');
    await makeRoot(root, suite === 'conda' ? 'bookworm' : suite, packages);
    const version = (await readFile(join(root, 'etc/debian_version'), 'utf8')).trim();
    say(`${suite}: Debian ${version}`);
    await (suite === 'conda' ? tryWithConda : tryOut)(root, packages);
    say(`${suite}: works, after ${String(Math.round((Date.now() - began) / 1000))} s`);
    return true;
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    say(`${suite}: FAILED: ${error.message}`);
    return false;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** @returns the file that `npm publish` would send */
async function pack(directory: string): Promise<string> {
  const names = await runOrFail(
    ['npm', 'pack', '--silent', `--pack-destination=${directory}`],
    'Run `npm run check`: the sources have to compile.',
    { deadlineMs },
  );
  return join(directory, names.trim().split('\n').at(-1) ?? '');
}

/** The same package with a higher version. */
async function makeNewer(npmPackage: string, directory: string): Promise<string> {
  const advice = 'Run `npm run systems` again; check for a full disk.';
  await runOrFail(['tar', '--extract', `--file=${npmPackage}`, `--directory=${directory}`], advice);
  const manifest = join(directory, 'package/package.json');
  const text = await readFile(manifest, 'utf8');
  await writeFile(manifest, text.replace(/"version": ".*"/, '"version": "99.0.0"'));
  const newer = join(directory, 'kluster-99.0.0.tgz');
  await runOrFail(
    ['tar', '--create', '--gzip', `--file=${newer}`, `--directory=${directory}`, 'package'],
    advice,
  );
  return newer;
}

async function debianPackages({ present, newer }: Packages, directory: string): Promise<Packages> {
  const [npmPackage = ''] = present;
  return {
    script: 'deb.sh',
    present: [
      await buildProgramPackage(npmPackage, directory),
      await buildExtensionPackage(packageVersion(), directory),
    ],
    newer: await buildProgramPackage(newer, directory),
  };
}

const suites = process.argv.length > 2 ? process.argv.slice(2) : usual;
const directory = await mkdtemp(join(tmpdir(), 'kluster-package-'));
let failed = 0;
try {
  const npmPackage = await pack(directory);
  const forNpm: Packages = {
    script: 'npm.sh',
    present: [npmPackage],
    newer: await makeNewer(npmPackage, directory),
  };
  const own = await codenameOfThisMachine();
  for (const suite of suites) {
    const packages = suite === own ? await debianPackages(forNpm, directory) : forNpm;
    if (!(await trySuite(suite, packages))) failed += 1;
  }
} finally {
  await rm(directory, { recursive: true, force: true });
}
process.stdout.write(`${String(suites.length - failed)} passed, ${String(failed)} failed\n`);
process.exitCode = failed === 0 ? 0 : 1;
