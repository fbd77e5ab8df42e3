import { InvalidArgumentError, Option, type Command } from 'commander';
import { pinnedInstances } from '../../../agent/instances/pinned-instances.ts';
import { hasCode } from '../../../base/core/errors/has-code.ts';
import { versionPattern } from '../../../base/core/versions/version-order.ts';
import { enginesDirectory, findEachMysql } from '../../../base/engines/installation/installation.ts';
import { homeAt, type Home } from '../../manager/home.ts';
import { readHomeConfig } from '../../manager/home-config.ts';
import { workshopInstance } from '../../manager/metadata/metadata-server.ts';
import { installParts } from '../../setup/install-parts.ts';
import { removeMysql, usersOf, type MysqlUser } from '../../setup/mysql-versions.ts';
import { allParts, type Part, type SetupWish } from '../../setup/parts.ts';
import { isDebian } from '../../setup/private-apt.ts';
import { oldLibraryLines, removeReplacedBuilds } from '../../setup/replaced-builds.ts';
import { progress } from '../../setup/report.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { CommandExit, exitCodes } from '../exit.ts';
import { printLine } from '../terminal.ts';
import { otherHomes } from '../uninstall/other-homes.ts';

interface SetupOptions extends GlobalOptions, SetupWish {
  readonly check?: boolean;
  readonly removeMysql?: string;
}

function version(text: string): string {
  if (versionPattern.test(text)) return text;
  throw new InvalidArgumentError('It must be a version such as 8.4 or 9.7.4.');
}

/** Only one of them can be given, and not with `--check`. */
function mysqlOptions(): readonly Option[] {
  const options = [
    new Option(
      '--update',
      'install the newest MySQL beside the installed ones, and the fixes of all servers that setup has fetched',
    ),
    new Option(
      '--mysql <version>',
      'install this version of MySQL, such as 9.7, beside the installed ones',
    ).argParser(version),
    new Option('--mysql-from <directory>', 'register a MySQL that you have installed or unpacked there'),
    new Option('--remove-mysql <version>', 'remove a version of MySQL that no server uses').argParser(
      version,
    ),
  ];
  const names = ['check', ...options.map((option) => option.attributeName())];
  return options.map((option) => option.conflicts(names.filter((name) => name !== option.attributeName())));
}

/** `kluster setup`: the database servers and all else that a machine needs, before an agent runs on it. */
export function addSetupCommand(program: Command, context: CliContext): void {
  const setup = program
    .command('setup')
    .description('Install the database servers on this machine; `up` does this as well')
    .option('--check', 'install nothing, only list what is there and what is missing')
    .option(
      '--own-postgres',
      "unpack Debian's newest PostgreSQL into the engines directory instead of using the one of the system",
    )
    .addOption(
      new Option(
        '--conda',
        'take PostgreSQL and MySQL from conda-forge, also if this machine has others; with --mysql only MySQL',
      ).conflicts(['check', 'ownPostgres', 'mysqlFrom', 'removeMysql']),
    );
  for (const option of mysqlOptions()) setup.addOption(option);
  setup.action(async (_options: unknown, command: Command) => {
    const options = command.optsWithGlobals<SetupOptions>();
    const isComplete = await run(context, options);
    context.interrupted.throwIfAborted();
    if (!isComplete) throw new CommandExit(exitCodes.failed);
  });
}

async function run(context: CliContext, options: SetupOptions): Promise<boolean> {
  const home = homeOf(context, options);
  const { check, removeMysql: removed, update, mysql, mysqlFrom } = options;
  if (check === true) return list(context, home, allParts(options));
  if (removed !== undefined) return installParts([removal(home, removed)], { onlyMissing: false });
  const parts = [...(update === true ? [oldBuilds] : []), ...allParts(options)];
  const isComplete = await installParts(parts, { onlyMissing: false });
  if (isComplete && (update ?? mysql ?? mysqlFrom) !== undefined) await explainUse(home);
  for (const line of await oldLibraryLines(enginesDirectory())) progress(line);
  return isComplete;
}

async function explainUse(home: Home): Promise<void> {
  const { mysqlDirectory } = (await ifReadable(readHomeConfig(home))) ?? {};
  progress(
    mysqlDirectory === undefined
      ? 'existing servers keep their version of MySQL until `kluster update-cluster` changes it'
      : `this installation only uses ${mysqlDirectory}: remove mysqlDirectory from ${home.configFile}, register this directory with --mysql-from, and restart the manager and the agent`,
  );
}

const oldBuilds: Pick<Part, 'name' | 'install'> = {
  name: 'replaced builds',
  install: async () => `removed ${(await removeReplacedBuilds(enginesDirectory())).join(', ') || 'none'}`,
};

const removal = (home: Home, wanted: string): Pick<Part, 'name' | 'install'> => ({
  name: 'MySQL',
  async install() {
    const removed = await removeMysql(enginesDirectory(), wanted, () => mysqlUsers(home));
    return `${removed.version} was removed`;
  },
});

async function list({ terminal }: CliContext, home: Home, parts: readonly Part[]): Promise<boolean> {
  const states = await Promise.all(parts.map(async (part) => ({ ...part, ...(await part.present()) })));
  for (const { name, text } of states)
    for (const line of name === 'MySQL' ? await mysqlLines(home, text) : [text])
      printLine(terminal, `${name}: ${line}`);
  for (const line of await oldLibraryLines(enginesDirectory())) printLine(terminal, line);
  // Only Debian is sure to have the optional parts.
  const needsAll = await isDebian();
  return states.every(({ isComplete, withoutIt }) => isComplete || (withoutIt !== undefined && !needsAll));
}

async function mysqlLines(home: Home, otherwise: string): Promise<readonly string[]> {
  const [installed, users] = [await findEachMysql(), await ifReadable(mysqlUsers(home))];
  if (installed.length === 0) return [otherwise];
  return installed.map((mysql) => {
    const names = usersOf(mysql, installed, users ?? []);
    const use = names.length === 0 ? ', unused' : `, used by ${names.join(', ')}`;
    return `${mysql.version} in ${mysql.directory}${users === undefined ? '' : use}`;
  });
}

/** Undefined for a user who may not read the installation. */
const ifReadable = <T>(reading: Promise<T>): Promise<T | undefined> =>
  reading.catch((error: unknown) => {
    if (hasCode(error, 'EACCES')) return undefined;
    throw error;
  });

/** The instances of all installations that are known on this machine, also stopped ones. */
async function mysqlUsers(home: Home): Promise<readonly MysqlUser[]> {
  const homes = [home, ...(await otherHomes(home)).map((directory) => homeAt(directory))];
  const states = homes.flatMap(({ agentDirectory, metadataDirectory }) => [
    metadataDirectory,
    agentDirectory,
  ]);
  const instances = (await Promise.all(states.map(pinnedInstances))).flat();
  // The workshop is never started again; it only lends its directory to temporary servers.
  return instances.filter(
    ({ engine, instanceId }) => ['mysql', 'router'].includes(engine) && instanceId !== workshopInstance,
  );
}
