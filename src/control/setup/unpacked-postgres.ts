import { open, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { ifInstalled } from '../../base/engines/installation/installation.ts';
import {
  packagedPostgres,
  postgresIn,
  postgresOfBuild,
  type PostgresInstallation,
} from '../../base/engines/installation/postgres-installation.ts';
import { addBuild, firstPlace, isOutdated, moveToBuild, ownBuilds, type OwnBuild } from './builds.ts';
import { installExtensionInto } from './compute-extension.ts';
import { PrivateApt } from './private-apt.ts';
import { findLoader, unpack, whileFilling, type Filling } from './private-prefix.ts';
import { newestOffered } from './host-packages.ts';
import { SetupError, progress } from './report.ts';
import { runOrFail } from './run-program.ts';

/** The newest release of Debian, then newer packages. */
const suites = ['stable', 'sid'];
/** Dependencies of PostgreSQL in Debian that are not needed here or exist on every machine. */
const notNeeded = [
  'debconf',
  'locales',
  'mariadb-common',
  'perl',
  'postgresql-client-common',
  'postgresql-common',
  'sensible-utils',
  'ssl-cert',
  'tzdata',
];
const neededBytes = 600 * 1024 * 1024;
const elfMagic = Buffer.from('\u007fELF');

/**
 * Unpacks Debian's newest PostgreSQL that the extension supports below `engines`, with libraries and headers.
 * For machines whose own PostgreSQL is missing, too old, too new, or unsuitable for building the extension.
 * @param wanted another major version than the newest one
 */
export async function unpackPostgres(engines: string, wanted?: number): Promise<PostgresInstallation> {
  return withApt(engines, async (apt, filling) => {
    const major = wanted ?? newestOffered(await apt.packagesNamed('postgresql-'));
    if (major === undefined) {
      throw new SetupError(
        `Debian (${suites.join(', ')}) has no PostgreSQL that the extension is made for`,
        'Install PostgreSQL yourself.',
      );
    }
    const own = (await ownBuilds(engines, 'postgres')).find(({ version }) => version === String(major));
    const isCurrent = own?.source === 'debian' && !isOutdated(own, await apt.offer(packagesOf(major)));
    const present = isCurrent ? await ifInstalled(postgresIn(postgresOfBuild(own))) : undefined;
    return present ?? unpackMajor(apt, major, filling);
  });
}

/** Unpacks a PostgreSQL of `unpackPostgres` again, if Debian has newer packages for it. */
export async function updateUnpackedPostgres(engines: string, build: OwnBuild): Promise<void> {
  await withApt(engines, async (apt, filling) => {
    const major = Number(build.version);
    const packages = packagesOf(major);
    if (!(await apt.packagesNamed('postgresql-')).includes(packages[0]))
      progress(`${build.path} gets no fixes, because Debian has no PostgreSQL ${major} any more`);
    else if (isOutdated(build, await apt.offer(packages))) await unpackMajor(apt, major, filling);
  });
}

const packagesOf = (major: number) => [`postgresql-${major}`, 'libmariadb3', 'patchelf'] as const;

function withApt<T>(engines: string, work: (apt: PrivateApt, filling: Filling) => Promise<T>): Promise<T> {
  return whileFilling({ title: 'PostgreSQL', engines, neededBytes }, async (filling) =>
    work(await PrivateApt.open(join(filling.temporary, 'apt'), suites, notNeeded), filling),
  );
}

async function unpackMajor(
  apt: PrivateApt,
  major: number,
  { engines, temporary }: Filling,
): Promise<PostgresInstallation> {
  const offer = await apt.offer(packagesOf(major));
  progress(`downloading PostgreSQL ${major} from Debian`);
  await apt.download(packagesOf(major));
  // Without dependencies: the host's compiler is used, and bitcode is not needed.
  await apt.downloadAlone([`postgresql-server-dev-${major}`]);
  const prefix = await unpack(await apt.files(), temporary);
  const place = { engine: 'postgres', version: String(major) };
  const first = await firstPlace(engines, place);
  if (first !== undefined) {
    await useOwnLibraries(prefix, first, major);
    await moveToBuild(engines, place, offer, prefix);
    return postgresIn(postgresOfBuild({ ...place, path: first }));
  }
  const path = await addBuild(engines, place, offer, async (target) => {
    await useOwnLibraries(prefix, target, major);
    await rename(prefix, target);
    // Compute nodes start with this build as soon as it is complete.
    await installExtensionInto(await postgresIn(postgresOfBuild({ ...place, path: target })));
  });
  return postgresIn(postgresOfBuild({ ...place, path }));
}

/**
 * The programs need the C library of their build, and they start each other. So the final paths of the loader
 * and the libraries are written into them.
 */
async function useOwnLibraries(prefix: string, target: string, major: number): Promise<void> {
  const found = await findLoader(prefix);
  if (found === undefined) {
    throw new SetupError(
      'the packages of PostgreSQL bring no dynamic loader',
      'Install PostgreSQL yourself.',
    );
  }
  const { loader, libraries } = found;
  const patch = (edit: readonly string[], files: readonly string[]): Promise<string> =>
    runOrFail(
      [
        join(prefix, loader),
        '--library-path',
        join(prefix, libraries),
        join(prefix, 'usr/bin/patchelf'),
        ...edit,
        ...files,
      ],
      'Install PostgreSQL yourself.',
    );
  // Unlike a RUNPATH, an RPATH also applies to the libraries of libraries; see ld.so(8).
  await patch(
    ['--set-interpreter', join(target, loader), '--force-rpath', '--set-rpath', join(target, libraries)],
    await elfFilesIn(join(prefix, packagedPostgres(major), 'bin')),
  );
  // A library that has a RUNPATH, such as LLVM, would ignore it.
  await patch(['--remove-rpath'], await elfFilesIn(join(prefix, libraries)));
}

async function elfFilesIn(directory: string): Promise<readonly string[]> {
  const entries = await readdir(directory, { withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map(({ name }) => join(directory, name));
  const areElf = await Promise.all(files.map(isElf));
  return files.filter((_, index) => areElf[index] === true);
}

async function isElf(path: string): Promise<boolean> {
  const file = await open(path);
  try {
    const { buffer } = await file.read(Buffer.alloc(elfMagic.length), 0, elfMagic.length, 0);
    return buffer.equals(elfMagic);
  } finally {
    await file.close();
  }
}
