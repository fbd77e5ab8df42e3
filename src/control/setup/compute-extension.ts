import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { access, cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { basename, delimiter, dirname, join } from 'node:path';
import { packageRoot } from '../../base/system/package-root.ts';
import { isProgram } from '../../base/system/programs.ts';
import { buildName, isCondaEnvironment } from '../../base/engines/installation/builds.ts';
import {
  enginesDirectory,
  findEachPostgres,
  findOriginalPostgres,
  type PostgresInstallation,
} from '../../base/engines/installation/installation.ts';
import {
  extensionBuildFile,
  extensionName,
  installedExtension,
  packagedMark,
} from '../../base/engines/installation/postgres-extension.ts';
import {
  majorOf,
  packagedPostgres,
  postgresIn,
  privatePostgres,
} from '../../base/engines/installation/postgres-installation.ts';
import { condaAdvice } from './conda.ts';
import { aptInstall, hasApt, hostPackagesLock, mayInstallPackages, requireApt } from './host-packages.ts';
import { SetupError, progress } from './report.ts';
import { runOrFail, runProgram } from './run-program.ts';
import { whileLocked } from './setup-lock.ts';

const sourceDirectory = join(packageRoot(), 'compute');
const sourceFile = /\.(?:c|h|sql|control)$|^Makefile$/;
const buildDeadlineMs = 20 * 60_000;
const shownDigits = 12;
/** Checked first: without them, the build fails with a misleading message about a missing directory. */
const buildPrograms = ['make', 'gcc', 'mariadb_config'];

export interface PresentExtension {
  readonly isCurrent: boolean;
  readonly text: string;
}

/** A PostgreSQL for which the extension is built, and the one that agents use: the same, or a copy. */
interface Target {
  readonly original: PostgresInstallation;
  readonly used: PostgresInstallation;
}

/**
 * The newest PostgreSQL, and older ones that already have the extension, because compute nodes may use them.
 */
async function targets(): Promise<readonly Target[]> {
  const [originals, used] = await Promise.all([findEachPostgres('originals'), findEachPostgres('used')]);
  const all = originals.map((original) => ({
    original,
    used: used.find((installation) => majorOf(installation) === majorOf(original)) ?? original,
  }));
  const extensions = await Promise.all(all.map((target) => installedExtension(target.used)));
  return all.filter((_, index) => index === 0 || extensions[index] !== undefined);
}

/** Whether each PostgreSQL that agents use has the extension built from the current sources. */
export async function presentExtension(): Promise<PresentExtension> {
  const found = await Promise.all((await targets()).map(presentIn));
  if (found.length === 0) return { isCurrent: false, text: 'missing, like PostgreSQL' };
  return {
    isCurrent: found.every(({ isCurrent }) => isCurrent),
    text: found.map(({ text }) => text).join('; '),
  };
}

export async function presentIn({ original, used }: Target): Promise<PresentExtension> {
  const [installed, ...wanted] = await Promise.all([
    installedExtension(used),
    sourceDigest(original.version),
    packagedDigest(original),
  ]);
  if (installed === undefined) return { isCurrent: false, text: `missing in ${used.directory}` };
  if (!wanted.includes(installed)) return { isCurrent: false, text: `of other sources in ${used.directory}` };
  return { isCurrent: true, text: describe(used, installed) };
}

const describe = (postgres: PostgresInstallation, digest: string): string =>
  `build ${digest.slice(0, shownDigits)} in ${postgres.directory}`;

/**
 * Builds and installs the extension if its sources or PostgreSQL have changed. It is installed into
 * PostgreSQL itself, or into a copy below the engines directory if the original must not be changed.
 */
export async function installExtension(): Promise<string> {
  const texts: string[] = [];
  const wanted = await targets();
  if (wanted.length === 0) await findOriginalPostgres();
  for (const target of wanted) {
    const present = await presentIn(target);
    texts.push(present.isCurrent ? present.text : await installExtensionInto(target.original));
  }
  return texts.join('; ');
}

/** Builds and installs the extension in any case. */
export async function installExtensionInto(postgres: PostgresInstallation): Promise<string> {
  return withSources(postgres, async (build, original) => {
    await make(build, original);
    const installed = (await mayChange(original))
      ? await install(build, original)
      : await installInCopy(build, original, join(enginesDirectory(), privatePostgres));
    const digest = await sourceDigest(original.version);
    await writeFile(await extensionBuildFile(installed), `${digest}\n`);
    return describe(installed, digest);
  });
}

/** Builds the extension for a package of the system, whose files are put together below `root`. */
export async function stageExtension(postgres: PostgresInstallation, root: string): Promise<void> {
  return withSources(postgres, async (build) => {
    // Otherwise the name of this directory is in the library, and no two builds are the same.
    await make(build, postgres, `COPT=-ffile-prefix-map=${build}=.`, `DESTDIR=${root}`, 'install');
    const digest = await packagedDigest(postgres);
    await writeFile(join(root, await extensionBuildFile(postgres)), `${digest}\n`);
  });
}

/** If the user has set an engines directory, nothing outside of it is changed. */
async function mayChange(postgres: PostgresInstallation): Promise<boolean> {
  if (isUnpacked(postgres) || isFromConda(postgres)) return true;
  if (process.env['KLUSTER_ENGINES'] !== undefined) return false;
  return access(dirname(await extensionBuildFile(postgres)), constants.W_OK).then(
    () => true,
    () => false,
  );
}

async function sourceNames(): Promise<readonly string[]> {
  const names = await readdir(sourceDirectory, { recursive: true });
  return names.filter((name) => sourceFile.test(name)).toSorted();
}

/** For a package, which PostgreSQL's minor updates do not replace. */
const packagedDigest = async (postgres: PostgresInstallation): Promise<string> =>
  (await sourceDigest(String(majorOf(postgres)))) + packagedMark;

/** Digest of the sources and of the version of PostgreSQL. */
async function sourceDigest(version: string): Promise<string> {
  const digest = createHash('sha256').update(`${version}\n`);
  for (const name of await sourceNames()) {
    const text = await readFile(join(sourceDirectory, name));
    digest.update(`${name} ${String(text.length)}\n`).update(text);
  }
  return digest.digest('hex');
}

/** Whether setup has unpacked it below an engines directory, with its headers. */
function isUnpacked(postgres: PostgresInstallation): boolean {
  const inside = join('/', packagedPostgres(majorOf(postgres)));
  const { directory } = postgres;
  return directory.endsWith(inside) && buildName.test(basename(directory.slice(0, -inside.length)));
}

/** Such a build has its own compiler. */
const isFromConda = ({ directory }: PostgresInstallation): boolean =>
  buildName.test(basename(directory)) && isCondaEnvironment(directory);

const buildPackages = (postgres: PostgresInstallation): readonly string[] => [
  ...(isUnpacked(postgres) ? [] : [`postgresql-server-dev-${String(majorOf(postgres))}`]),
  'libmariadb-dev',
  'libssl-dev',
  'gcc',
  'make',
];

async function requireBuildTools(postgres: PostgresInstallation): Promise<void> {
  if (await hasBuildTools(postgres)) return;
  const names = buildPackages(postgres);
  const used = (await findEachPostgres('used')).find((one) => majorOf(one) === majorOf(postgres));
  // A PostgreSQL from conda-forge would not help the compute nodes that run this one.
  if (!(await mayInstallPackages()) && (await installedExtension(used ?? postgres)) !== undefined) {
    throw new SetupError(
      `the extension ${extensionName} for ${postgres.directory} is outdated, and cannot be built without its tools`,
      `Let an administrator install ${names.join(', ')} (these are Debian's names), then run the command again.`,
    );
  }
  if (process.getuid?.() !== 0 && (await hasApt())) {
    throw new SetupError(
      `the extension ${extensionName} cannot be built without ${names.join(', ')}`,
      `${condaAdvice} Or an administrator runs \`apt-get install ${names.join(' ')}\`.`,
    );
  }
  await requireApt();
  await whileLocked(hostPackagesLock, () => aptInstall(names));
}

export async function hasBuildTools(postgres: PostgresInstallation): Promise<boolean> {
  if (isFromConda(postgres)) return true;
  for (const program of buildPrograms) {
    const works = await runProgram([program, '--version']).then(
      ({ status }) => status === 0,
      (error: unknown) => {
        if (error instanceof SetupError) return false;
        throw error;
      },
    );
    if (!works) return false;
  }
  // RPM systems have pg_config in the package of the headers.
  if (!(await isProgram(join(postgres.directory, 'bin/pg_config')))) return false;
  const { stdout } = await runProgram([configProgram(postgres), '--pgxs']);
  return access(stdout.trim()).then(
    () => true,
    () => false,
  );
}

function configProgram(postgres: PostgresInstallation): string {
  return postgres.command('pg_config', []).file;
}

/** Runs `work` in a temporary copy of the sources, with the tools that a build for this PostgreSQL needs. */
async function withSources<T>(
  postgres: PostgresInstallation,
  work: (build: string, postgres: PostgresInstallation) => Promise<T>,
): Promise<T> {
  await requireBuildTools(postgres);
  // apt upgrades the server to the version of its headers.
  const present = await postgresIn(postgres.directory);
  progress(
    `compiling the extension ${extensionName} for PostgreSQL ${present.version}; this takes some minutes`,
  );
  const build = await mkdtemp(join(tmpdir(), 'kluster-extension-'));
  try {
    for (const name of await sourceNames()) {
      await mkdir(dirname(join(build, name)), { recursive: true });
      await cp(join(sourceDirectory, name), join(build, name));
    }
    return await work(build, present);
  } finally {
    await rm(build, { recursive: true, force: true });
  }
}

/**
 * PostgreSQL's own flags are for another compiler. Its sources need the last three flags to be compiled
 * correctly.
 */
const hostCompiler = ['CC=gcc', 'CFLAGS=-O2 -g -fno-strict-aliasing -fwrapv -fexcess-precision=standard'];

async function make(build: string, postgres: PostgresInstallation, ...more: string[]): Promise<void> {
  const jobs = `--jobs=${String(availableParallelism())}`;
  const { directory } = postgres;
  const isConda = isFromConda(postgres);
  const compiler = isUnpacked(postgres) ? hostCompiler : [];
  // Conda has MariaDB's library in a directory that PostgreSQL does not search. The string macros of its old C library
  // cause false warnings.
  const condaFlags = [
    `PG_LDFLAGS=-Wl,-rpath,${join(directory, 'lib/mariadb')}`,
    'COPT=-D__NO_STRING_INLINES',
  ];
  const environment = isConda ? { PATH: [join(directory, 'bin'), process.env['PATH']].join(delimiter) } : {};
  await runOrFail(
    [
      'make',
      '--silent',
      jobs,
      `--directory=${build}`,
      `PG_CONFIG=${configProgram(postgres)}`,
      ...compiler,
      ...(isConda ? condaFlags : []),
      ...more,
    ],
    isConda
      ? 'Check for a full disk, and run setup again. If it fails again, please report this.'
      : 'Run `kluster setup --own-postgres` on Debian, or `kluster setup --conda`: both bring a PostgreSQL that the extension builds with. And please report this.',
    { deadlineMs: buildDeadlineMs, environment },
  );
}

async function install(build: string, postgres: PostgresInstallation): Promise<PostgresInstallation> {
  progress(`installing the extension ${extensionName} into ${postgres.directory}`);
  await make(build, postgres, 'install');
  return postgres;
}

/** PostgreSQL finds its files relative to its programs, so a copy with the same layout works. */
async function installInCopy(
  build: string,
  host: PostgresInstallation,
  prefix: string,
  ...more: string[]
): Promise<PostgresInstallation> {
  progress(`installing the extension ${extensionName} into a copy of PostgreSQL in ${prefix}`);
  const { stdout } = await runProgram([configProgram(host), '--sharedir']);
  await mkdir(prefix, { recursive: true }).catch((error: unknown) => {
    throw new SetupError(
      `neither ${host.directory} nor ${prefix} can be written`,
      'Run `kluster setup` as root, or set KLUSTER_ENGINES to a directory of yours.',
      error,
    );
  });
  const copied = await postgresIn(join(prefix, host.directory)).catch(() => undefined);
  if (copied?.version !== host.version) {
    // Copies of other major versions are kept, because compute nodes may use them.
    for (const directory of [host.directory, stdout.trim()]) {
      await rm(join(prefix, directory), { recursive: true, force: true });
      await cp(directory, join(prefix, directory), { recursive: true, verbatimSymlinks: true });
    }
  }
  await make(build, host, `DESTDIR=${prefix}`, ...more, 'install');
  return postgresIn(join(prefix, host.directory));
}

/**
 * A copy of PostgreSQL below `prefix` with the extension, for tests. `more`: additional arguments for make.
 */
export async function buildForTests(
  host: PostgresInstallation,
  prefix: string,
  ...more: string[]
): Promise<PostgresInstallation> {
  return withSources(host, async (build) => {
    await make(build, host, ...more);
    return installInCopy(build, host, prefix, ...more);
  });
}
