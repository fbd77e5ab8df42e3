import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Offer } from './builds.ts';
import { condaAdvice } from './conda.ts';
import { debianMirror, type SourceFile } from './debian-mirror.ts';
import { hasApt, requireApt } from './host-packages.ts';
import { SetupError } from './report.ts';
import { runOrFail, runProgram } from './run-program.ts';

const debianKeyrings = [
  '/usr/share/keyrings/debian-archive-keyring.gpg',
  '/usr/share/keyrings/debian-archive-keyring.pgp',
];
const downloadDeadlineMs = 20 * 60_000;
const networkAdvice =
  'Check the network and the package sources of this machine (`apt-get update`), then run setup again.';

/** Programs, or their sources; see sources.list(5). */
type PackageType = 'deb' | 'deb-src';

/**
 * Runs apt with separate lists and cache and an empty dpkg status. So the host's packages are not affected,
 * and the dependencies include the C library. Proxy, certificates and credentials come from the apt
 * configuration of the machine.
 */
export class PrivateApt {
  readonly #options: readonly string[];
  readonly #archives: string;

  private constructor(configuration: string, archives: string) {
    this.#options = ['-c', configuration];
    this.#archives = archives;
  }

  /** Uses the packages of these Debian suites. Dependencies that are in `present` are not downloaded. */
  static async open(
    directory: string,
    suites: readonly string[],
    present: readonly string[] = [],
    types: readonly PackageType[] = ['deb'],
  ): Promise<PrivateApt> {
    await requireApt();
    const configuration = await writeConfiguration(directory, { suites, types }, present);
    const apt = new PrivateApt(configuration, join(directory, 'cache', 'archives'));
    await runOrFail(['apt-get', ...apt.#options, '--quiet', '--error-on=any', 'update'], networkAdvice, {
      deadlineMs: downloadDeadlineMs,
    });
    return apt;
  }

  async packagesNamed(beginning: string): Promise<readonly string[]> {
    const query = ['apt-cache', ...this.#options, '--no-all-names', 'pkgnames', beginning] as const;
    return (await runOrFail(query, networkAdvice)).split('\n');
  }

  /** What `download` would fetch. The version is that of the first package, without Debian's revision. */
  async offer(names: readonly [string, ...string[]]): Promise<Offer> {
    const simulation = ['--simulate', '--no-install-recommends', 'install', ...names];
    const printed = await runOrFail(['apt-get', ...this.#options, ...simulation], networkAdvice);
    const packages = Object.fromEntries(
      [...printed.matchAll(/^Inst (\S+) \((\S+)/gm)].map(([, name = '', version = '']) => [name, version]),
    );
    const version = /^(?:\d+:)?(\d+(?:\.\d+)+)/.exec(packages[names[0]] ?? '')?.[1];
    if (version === undefined) throw new SetupError(`apt names no version of ${names[0]}`, 'Report this.');
    return { source: 'debian', version, packages };
  }

  /** Downloads packages with their dependencies. */
  async download(packages: readonly string[]): Promise<void> {
    const install = ['--quiet', '--assume-yes', '--download-only', '--no-install-recommends', 'install'];
    await runOrFail(['apt-get', ...this.#options, ...install, ...packages], networkAdvice, {
      deadlineMs: downloadDeadlineMs,
    });
  }

  /** Downloads packages without their dependencies. */
  async downloadAlone(packages: readonly string[]): Promise<void> {
    await runOrFail(['apt-get', ...this.#options, '--quiet', 'download', ...packages], networkAdvice, {
      deadlineMs: downloadDeadlineMs,
      directory: this.#archives,
    });
  }

  /** Downloads the source archives of a package into `target`. Needs the type `deb-src`. */
  async downloadSource(name: string, target: string): Promise<void> {
    const download = ['--quiet', '--download-only', 'source', name];
    await runOrFail(['apt-get', ...this.#options, ...download], networkAdvice, {
      deadlineMs: downloadDeadlineMs,
      directory: target,
    });
  }

  /** Paths of the downloaded .deb files. */
  async files(): Promise<readonly string[]> {
    const names = await readdir(this.#archives);
    return names.filter((name) => name.endsWith('.deb')).map((name) => join(this.#archives, name));
  }
}

/** Passed with -c, so apt reads it after the files of the machine; see apt.conf(5). */
async function writeConfiguration(
  directory: string,
  { suites, types }: { readonly suites: readonly string[]; readonly types: readonly PackageType[] },
  present: readonly string[],
): Promise<string> {
  const mirror = await mirrorOfThisMachine();
  const keyring = await firstReadable(debianKeyrings);
  for (const name of ['state', 'lists/partial', 'cache/archives/partial', 'none']) {
    await mkdir(join(directory, name), { recursive: true });
  }
  const path = (name: string): string => JSON.stringify(join(directory, name));
  const { stdout: architecture } = await runProgram(['dpkg', '--print-architecture']);
  const installed = present.map((name) =>
    [
      `Package: ${name}`,
      'Status: install ok installed',
      `Architecture: ${architecture.trim()}`,
      'Multi-Arch: foreign',
      'Version: 9999',
      'Maintainer: none',
      'Description: taken for installed',
      '',
    ].join('\n'),
  );
  await writeFile(join(directory, 'status'), installed.join('\n'));
  const sources = types.flatMap((type) =>
    suites.map((suite) => `${type} [signed-by=${keyring}] ${mirror} ${suite} main\n`),
  );
  await writeFile(join(directory, 'sources.list'), sources.join(''), { mode: 0o600 });
  const configuration = [
    `Dir::State ${path('state')};`,
    `Dir::State::lists ${path('lists')};`,
    `Dir::State::status ${path('status')};`,
    `Dir::Cache ${path('cache')};`,
    `Dir::Cache::archives ${path('cache/archives')};`,
    `Dir::Etc::sourcelist ${path('sources.list')};`,
    `Dir::Etc::sourceparts ${path('none')};`,
    `Dir::Etc::preferences ${path('none/preferences')};`,
    `Dir::Etc::preferencesparts ${path('none')};`,
    `APT::Default-Release "";`,
    `APT::Sandbox::User "root";`,
    // Descriptions, icons and the host's hooks are not needed.
    `Acquire::Languages "none";`,
    `Acquire::IndexTargets::deb::DEP-11::DefaultEnabled "false";`,
    '#clear APT::Update::Pre-Invoke;',
    '#clear APT::Update::Post-Invoke;',
    '#clear APT::Update::Post-Invoke-Success;',
    '#clear DPkg::Pre-Install-Pkgs;',
    '',
  ];
  const file = join(directory, 'apt.conf');
  await writeFile(file, configuration.join('\n'));
  return file;
}

/** The name of the release, such as bookworm. */
export async function codenameOfThisMachine(): Promise<string | undefined> {
  return /^VERSION_CODENAME="?([\w.-]+)"?$/m.exec(await readFile('/etc/os-release', 'utf8'))?.[1];
}

/** Undefined on other systems than Debian. The mirrors of Ubuntu look alike, but do not have Debian's suites. */
async function findMirror(): Promise<string | undefined> {
  if (!(await hasApt())) return undefined;
  if (/^ID(?:_LIKE)?=.*ubuntu/m.test(await readFile('/etc/os-release', 'utf8'))) return undefined;
  const codename = await codenameOfThisMachine();
  return codename === undefined ? undefined : debianMirror(await hostSourceFiles(), codename);
}

export const isDebian = async (): Promise<boolean> => (await findMirror()) !== undefined;

export async function mirrorOfThisMachine(): Promise<string> {
  const mirror = await findMirror();
  if (mirror !== undefined) return mirror;
  throw new SetupError("apt's sources name no mirror of Debian for the release of this system", condaAdvice);
}

async function hostSourceFiles(): Promise<SourceFile[]> {
  const printed = await runOrFail(
    ['apt-config', 'shell', 'ETC', 'Dir::Etc/d'],
    'Repair the settings of apt.',
  );
  const hostSources = /'(.*)'/.exec(printed)?.[1] ?? '/etc/apt';
  const parts = join(hostSources, 'sources.list.d');
  const names = await readdir(parts).catch(() => []);
  const used = names.filter((name) => name.endsWith('.list') || name.endsWith('.sources')).toSorted();
  const paths = [join(hostSources, 'sources.list'), ...used.map((name) => join(parts, name))];
  return Promise.all(
    paths.map(async (name) => ({ name, text: await readFile(name, 'utf8').catch(() => '') })),
  );
}

async function firstReadable(files: readonly string[]): Promise<string> {
  for (const file of files) {
    const readable = await readFile(file).then(
      () => true,
      () => false,
    );
    if (readable) return file;
  }
  throw new SetupError(
    `the keyring of Debian's archive is not on this machine (${files.join(', ')})`,
    'Run `apt-get install debian-archive-keyring` as root, then run setup again.',
  );
}
