import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { vi } from 'vitest';
import { codenameOfThisMachine } from '../../../src/control/setup/private-apt.ts';
import { ownDirectory } from '../scratch.ts';

/** Local sources for setup, with tiny packages whose programs only print a version. */

const run = promisify(execFile);

export type Files = Readonly<Record<string, string | Buffer>>;

export const printing = (text: string): string => `#!/bin/sh\necho '${text}'\n`;

/** @param places of the programs, the plugins and the messages */
export function mysqlFiles(version: string, places: readonly [string, string, string]): Files {
  const programs = ['mysqld', 'mysql', 'mysqlbinlog', 'innochecksum', 'mysqladmin', 'mysqldump'];
  const plugins = ['group_replication', 'mysql_clone', 'semisync_source', 'semisync_replica'];
  const names = [
    ...programs.map((name) => `${places[0]}/${name}`),
    ...plugins.map((name) => `${places[1]}/${name}.so`),
    `${places[2]}/english/errmsg.sys`,
  ];
  const program = `${printing(`mysqld  Ver ${version} for Linux`)}case "$*" in *--initialize*) mkdir '#innodb_redo';; esac\n`;
  return Object.fromEntries(names.map((name) => [name, program]));
}

export async function writeFiles(directory: string, files: Files): Promise<void> {
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(directory, name)), { recursive: true });
    await writeFile(join(directory, name), content, { mode: 0o755 });
  }
}

/** Setup would flush the whole disk, which other tests are writing to, and leave the output of failed programs. */
async function confineSetup(directory: string): Promise<void> {
  await writeFiles(directory, { sync: '#!/bin/sh\n' });
  vi.stubEnv('PATH', `${directory}:${process.env['PATH'] ?? ''}`);
  vi.stubEnv('TMPDIR', directory);
}

interface DebianPackage {
  readonly version: string;
  readonly depends?: string;
  readonly files: Files;
}

/**
 * Lets the real apt of this process know only a mirror in a directory.
 * @returns a function that adds or replaces packages of the suite sid
 */
export async function localDebian(): Promise<
  (packages: Readonly<Record<string, DebianPackage>>) => Promise<void>
> {
  const root = await ownDirectory();
  const mirror = join(root, 'debian');
  const architecture = (await run('dpkg', ['--print-architecture'])).stdout.trim();
  await writeFiles(root, {
    'etc/sources.list': `deb copy:${mirror} ${(await codenameOfThisMachine()) ?? ''} main\n`,
    'etc/apt.conf.d/unsigned':
      'Acquire::AllowInsecureRepositories "true";\nAPT::Get::AllowUnauthenticated "true";\n',
    'apt.conf': `Dir::Etc "${join(root, 'etc')}";\n`,
    'debian/pool/.keep': '',
  });
  vi.stubEnv('APT_CONFIG', join(root, 'apt.conf'));
  await confineSetup(root);
  const index = new Map<string, string>();
  return async (packages) => {
    for (const [name, { version, depends, files }] of Object.entries(packages)) {
      const fields = `Package: ${name}\nVersion: ${version}\nArchitecture: all\nMaintainer: none\nDescription: test\n`;
      const control = depends === undefined ? fields : `${fields}Depends: ${depends}\n`;
      const [tree, file] = [join(root, `${name}_${version}`), `pool/${name}_${version}_all.deb`];
      await writeFiles(tree, { ...files, 'DEBIAN/control': control });
      await run('dpkg-deb', ['-Znone', '--build', tree, join(mirror, file)]);
      const content = await readFile(join(mirror, file));
      const digest = createHash('sha256').update(content).digest('hex');
      index.set(name, `${control}Filename: ${file}\nSize: ${String(content.length)}\nSHA256: ${digest}\n`);
    }
    await writeFiles(mirror, {
      [`dists/sid/main/binary-${architecture}/Packages`]: [...index.values()].join('\n'),
    });
  };
}

export interface CondaPackage {
  readonly name: string;
  readonly version: string;
  readonly build_string: string;
  readonly files: Files;
}

/** Every environment gets the packages that are named, and openssl. */
const condaProgram = `#!${process.execPath}
const { appendFileSync, mkdirSync, readFileSync, writeFileSync } = require('node:fs');
const { dirname, join } = require('node:path');
const args = process.argv.slice(2);
if (args[0] === '--version') process.exit(0);
appendFileSync(join(__dirname, 'calls'), args.join(' ') + '\\n');
const { packages, fails } = JSON.parse(readFileSync(join(__dirname, 'channel.json'), 'utf8'));
const [prefix, ...specs] = args.slice(args.indexOf('--prefix') + 1);
const names = new Set([...specs.map((spec) => spec.split(/[=<>]/)[0]), 'openssl']);
const fits = ({ name, version }) => specs.every((spec) => {
  const [, named, wanted] = /^(mysql-[a-z]+)(?:==?|>=[0-9.]+,)([0-9.]*[0-9])/.exec(spec) ?? [];
  return named !== name || version.startsWith(wanted);
});
const LINK = [...names].map((name) => packages.find((one) => one.name === name && fits(one)));
if (LINK.includes(undefined)) {
  console.log(JSON.stringify({ solver_problems: ['unsupported request'], success: false }));
  process.exit(1);
}
if (args.includes('--dry-run')) console.log(JSON.stringify({ actions: { LINK } }));
else {
  mkdirSync(join(prefix, 'conda-meta'), { recursive: true });
  for (const [name, text] of LINK.flatMap(({ files }) => Object.entries(files))) {
    mkdirSync(dirname(join(prefix, name)), { recursive: true });
    writeFileSync(join(prefix, name), text, { mode: 0o700 });
  }
  if (fails) {
    if (!args.includes('--quiet')) console.error('critical libmamba Download error\\nfor more, see the log');
    process.exit(1);
  }
}
`;

/** Puts a model of micromamba first on the PATH. `npm run systems -- conda` runs the real one. */
export async function localConda() {
  const directory = await ownDirectory();
  await writeFiles(directory, { micromamba: condaProgram, 'package.json': '{}' });
  await confineSetup(directory);
  return {
    directory,
    /** `fails`: after it has written the files. */
    offer: (packages: readonly CondaPackage[], fails = false) =>
      writeFile(join(directory, 'channel.json'), JSON.stringify({ packages, fails })),
    calls: async () => (await readFile(join(directory, 'calls'), 'utf8')).trim().split('\n'),
  };
}
