import { chmod, lstat, lutimes, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runOrFail } from '../../src/control/setup/run-program.ts';

/** See deb-control(5). */
export interface Control {
  readonly name: string;
  readonly version: string;
  readonly architecture: string;
  readonly depends: string;
  /** Other fields, such as `Suggests`. */
  readonly fields?: Readonly<Record<string, string>>;
  readonly summary: string;
  readonly description: string;
  /** A shell script that runs before the package is removed or replaced; see deb-prerm(5). */
  readonly prerm: string;
}

/** The time of all files, as npm sets it. So the same sources make the same package. */
const fileTime = new Date('1985-10-26T08:15:00Z');
const deadlineMs = 10 * 60_000;

function controlText(control: Control, kibibytes: number): string {
  const { name, version, architecture, depends, fields = {}, summary, description } = control;
  const lines = {
    Package: name,
    Version: version,
    Architecture: architecture,
    Maintainer: 'The authors of Kluster <kluster@localhost>',
    'Installed-Size': String(kibibytes),
    Depends: depends,
    ...fields,
    Section: 'database',
    Priority: 'optional',
    Description: `${summary}\n ${description.replaceAll('\n', '\n ')}`,
  };
  return Object.entries(lines)
    .map(([key, value]) => `${key}: ${value}\n`)
    .join('');
}

/** Gives each file the usual mode and the same time. @returns the size in bytes */
async function normalize(path: string): Promise<number> {
  const found = await lstat(path);
  let size = found.size;
  if (found.isDirectory()) {
    for (const name of await readdir(path)) size += await normalize(join(path, name));
    await chmod(path, 0o755);
  } else if (found.isFile()) {
    await chmod(path, (found.mode & 0o100) === 0 ? 0o644 : 0o755);
  }
  await lutimes(path, fileTime, fileTime);
  return size;
}

/**
 * Writes a package with the files below `root`. It replaces an older file of the same version.
 * @returns its path
 */
export async function writeDeb(root: string, control: Control, output: string): Promise<string> {
  const size = await normalize(root);
  const directory = join(root, 'DEBIAN');
  await mkdir(directory);
  await writeFile(join(directory, 'control'), controlText(control, Math.ceil(size / 1024)));
  await writeFile(join(directory, 'prerm'), control.prerm, { mode: 0o755 });
  await normalize(root);
  const { name, version, architecture } = control;
  const file = join(output, `${name}_${version}_${architecture}.deb`);
  await mkdir(output, { recursive: true });
  await rm(file, { force: true });
  await runOrFail(
    ['dpkg-deb', '--root-owner-group', '-Zzstd', '--build', root, file],
    'Packages are built on Debian 12 or newer. Check for a full disk.',
    { deadlineMs, environment: { SOURCE_DATE_EPOCH: String(fileTime.getTime() / 1000) } },
  );
  return file;
}
