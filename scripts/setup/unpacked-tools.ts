import { access, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { enginesDirectory } from '../../src/base/engines/installation/installation.ts';
import { aptInstall, hostPackagesLock } from '../../src/control/setup/host-packages.ts';
import { runOrFail, runProgram } from '../../src/control/setup/run-program.ts';
import { whileLocked } from '../../src/control/setup/setup-lock.ts';

const downloadDeadlineMs = 15 * 60_000;
const networkAdvice = 'Check the network and the package sources of this machine, then run setup again.';

/**
 * Servers that only tests need. They are not installed into the host's system.
 */
const fetchers = {
  sshd: unpackSshd,
  'hadoop-3.5': copyHadoop,
  prometheus: unpackPrometheus,
  haproxy: unpackHaproxy,
} as const;

export type UnpackedTool = keyof typeof fetchers;
export const unpackedTools: readonly UnpackedTool[] = ['sshd', 'hadoop-3.5', 'prometheus', 'haproxy'];

/** The directory of a tool; it exists only when the tool is complete. */
const placeOf = (tool: UnpackedTool): string => join(enginesDirectory(), 'test-tools', tool);

export const hasUnpackedTool = (tool: UnpackedTool): Promise<boolean> =>
  access(placeOf(tool)).then(
    () => true,
    () => false,
  );

/**
 * The directory of a tool, for tests.
 * @throws Error with the command that installs it
 */
export async function unpackedToolDirectory(tool: UnpackedTool): Promise<string> {
  if (await hasUnpackedTool(tool)) return placeOf(tool);
  throw new Error(
    `this test needs ${tool}, which is not in ${placeOf(tool)}: run \`npm test\` once with a network, or ` +
      '`npm run test:long` for a long test; it fetches what is missing, or says why it cannot',
  );
}

export async function installUnpackedTool(tool: UnpackedTool): Promise<void> {
  const place = placeOf(tool);
  const temporary = `${place}.installing`;
  await rm(temporary, { recursive: true, force: true });
  await mkdir(temporary, { recursive: true });
  try {
    await fetchers[tool](temporary);
    await rename(temporary, place);
  } finally {
    await rm(temporary, { recursive: true, force: true });
  }
}

/** Downloads a package without its dependencies into the working directory. */
const download = (name: string): readonly [string, ...string[]] => [
  'apt-get',
  '-o',
  'APT::Sandbox::User=root',
  'download',
  name,
];

/** Not installed, because Debian's package would start a server on port 22. */
async function unpackSshd(directory: string): Promise<void> {
  const options = { deadlineMs: downloadDeadlineMs, directory };
  for (const name of ['openssh-server', 'libwrap0']) await runOrFail(download(name), networkAdvice, options);
  // Needed by the server of Debian 13; does not exist in Debian 12.
  await runProgram(download('libwtmpdb0'), options);
  await unpackAll(directory);
}

/** Not installed, because Debian's package would start a server on port 9090. */
async function unpackPrometheus(directory: string): Promise<void> {
  await runOrFail(download('prometheus'), networkAdvice, { deadlineMs: downloadDeadlineMs, directory });
  await unpackAll(directory);
}

/** Not installed, because Debian's package would start a service. Each release needs other libraries. */
async function unpackHaproxy(directory: string): Promise<void> {
  const options = { deadlineMs: downloadDeadlineMs, directory };
  const { stdout } = await runProgram(
    ['apt-get', '--simulate', '--no-install-recommends', 'install', 'haproxy'],
    options,
  );
  const libraries = [...stdout.matchAll(/^Inst (lib\S+) \(/gm)].map(([, name = '']) => name);
  for (const name of ['haproxy', ...libraries]) await runOrFail(download(name), networkAdvice, options);
  await unpackAll(directory);
  await mkdir(join(directory, 'usr/lib'), { recursive: true });
}

async function unpackAll(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    await runOrFail(['dpkg-deb', '--extract', join(directory, name), directory], networkAdvice);
    await rm(join(directory, name));
  }
}

async function copyHadoop(directory: string): Promise<void> {
  const hasJava = await runProgram(['mvn', '--version']).then(
    ({ status }) => status === 0,
    () => false,
  );
  if (!hasJava) await whileLocked(hostPackagesLock, () => aptInstall(['maven', 'default-jre-headless']));
  const pom = resolve('test/support/vaults/pom.xml');
  await runOrFail(
    [
      'mvn',
      '--batch-mode',
      '--quiet',
      `--file=${pom}`,
      'dependency:copy-dependencies',
      `-DoutputDirectory=${directory}`,
    ],
    networkAdvice,
    { deadlineMs: downloadDeadlineMs },
  );
}
