import { newestPostgres, oldestPostgres } from '../../base/engines/installation/postgres-installation.ts';
import { isProgram } from '../../base/system/programs.ts';
import { condaAdvice } from './conda.ts';
import { progress, SetupError } from './report.ts';
import { runOrFail, runProgram } from './run-program.ts';

/** Manages the host's own packages with apt-get. Only one setup at a time may do this. */
export const hostPackagesLock = '/run/lock/kluster-setup.lock';
const aptDeadlineMs = 30 * 60_000;
const aptAdvice =
  'Check the network and the package sources of this machine (`apt-get update`), then run setup again.';

export const hasApt = (): Promise<boolean> => isProgram('/usr/bin/apt-get');

export const mayInstallPackages = async (): Promise<boolean> => process.getuid?.() === 0 && hasApt();

/** @throws SetupError on systems without apt */
export async function requireApt(): Promise<void> {
  if (await hasApt()) return;
  throw new SetupError(
    'this system has no apt-get, so Kluster cannot install packages here',
    `${condaAdvice} Or install MySQL 8.4 or newer, PostgreSQL 15 to 18 with its server headers, MariaDB Connector/C with headers, gcc and make ` +
      'yourself, in /usr or /usr/local.',
  );
}

export async function updateLists(): Promise<void> {
  await requireApt();
  progress('updating the package lists of this machine');
  await runOrFail(['apt-get', '--quiet', '--error-on=any', 'update'], aptAdvice, {
    deadlineMs: aptDeadlineMs,
  });
}

/** Installs packages of the host's own release. Updates the package lists if they are outdated. */
export async function aptInstall(names: readonly string[]): Promise<void> {
  await requireApt();
  progress(`installing ${names.join(' and ')}`);
  const install = [
    'apt-get',
    '--quiet',
    '--assume-yes',
    '--no-install-recommends',
    'install',
    ...names,
  ] as const;
  const options = {
    deadlineMs: aptDeadlineMs,
    environment: { DEBIAN_FRONTEND: 'noninteractive', NEEDRESTART_SUSPEND: '1' },
  };
  const waiting = ['-o', 'DPkg::Lock::Timeout=300', '-o', 'Dpkg::Options::=--force-confold'];
  await announceUpgrades(install);
  const first = await runProgram([...install, ...waiting], options);
  if (first.status === 0) return;
  // Outdated lists have versions that no longer exist on the mirror.
  await updateLists();
  await announceUpgrades(install);
  await runOrFail([...install, ...waiting], aptAdvice, options);
}

/** Other programs may use these packages, and a package may restart its service. */
async function announceUpgrades(install: readonly [string, ...string[]]): Promise<void> {
  const { stdout } = await runProgram([...install, '--simulate'], { deadlineMs: aptDeadlineMs });
  for (const [, name = '', from = '', to = ''] of stdout.matchAll(/^Inst (\S+) \[(\S+)\] \((\S+)/gm))
    progress(`  this upgrades the system's ${name} from ${from} to ${to}`);
}

/** The newest major version among the package names that the extension supports. */
export function newestOffered(packages: readonly string[]): number | undefined {
  return packages
    .map((name) => Number(/^postgresql-(\d+)$/.exec(name)?.[1]))
    .filter((major) => major >= oldestPostgres && major <= newestPostgres)
    .toSorted((a, b) => b - a)[0];
}
