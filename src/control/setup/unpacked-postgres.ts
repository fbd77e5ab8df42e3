import { open, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { unlessMissing } from '../../base/core/errors/has-code.ts';
import {
  packagedPostgres,
  postgresIn,
  unpackedPostgres,
  type PostgresInstallation,
} from '../../base/engines/installation/postgres-installation.ts';
import { PrivateApt } from './private-apt.ts';
import { findLoader, flush, unpack, whileFilling } from './private-prefix.ts';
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
  return whileFilling({ engine: 'PostgreSQL', engines, neededBytes }, async (temporary) => {
    const apt = await PrivateApt.open(join(temporary, 'apt'), suites, notNeeded);
    const major = wanted ?? newestOffered(await apt.packagesNamed('postgresql-'));
    if (major === undefined) {
      throw new SetupError(
        `Debian (${suites.join(', ')}) has no PostgreSQL that the extension is made for`,
        'Install PostgreSQL yourself.',
      );
    }
    progress(`downloading PostgreSQL ${major} from Debian`);
    await apt.download([`postgresql-${major}`, 'libmariadb3', 'patchelf']);
    // Without dependencies: the host's compiler is used, and bitcode is not needed.
    await apt.downloadAlone([`postgresql-server-dev-${major}`]);
    const prefix = await unpack(await apt.files(), temporary);
    const target = join(engines, unpackedPostgres(major));
    await useOwnLibraries(prefix, target, major);
    await flush(prefix);
    await unlessMissing(rename(target, join(temporary, 'replaced')));
    await rename(prefix, target);
    return postgresIn(join(target, packagedPostgres(major)));
  });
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
