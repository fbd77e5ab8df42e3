import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import type { Command } from 'commander';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { shellWords } from '../../../base/core/shell-words.ts';
import { packagedRoot, packageRoot } from '../../../base/system/package-root.ts';
import type { Home } from '../../manager/home.ts';
import { enginesRun, installedPrograms, removePrograms } from '../../setup/remove-programs.ts';
import type { Removable } from '../../setup/removable.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { usageError } from '../exit.ts';
import { printLine, remark } from '../terminal.ts';
import { neededData } from '../uninstall/needed-data.ts';
import { otherHomes } from '../uninstall/other-homes.ts';
import { down } from './down.ts';

interface UninstallOptions extends GlobalOptions {
  readonly dryRun?: boolean;
  readonly deleteData?: string;
}

/** `kluster uninstall`: removes everything that `kluster up` and `kluster setup` have created on this machine. */
export function addUninstallCommand(program: Command, context: CliContext): void {
  program
    .command('uninstall')
    .description('Remove this installation and the database servers that setup has installed')
    .option('--dry-run', 'only show what would be removed')
    .option(
      '--delete-data <machine>',
      'also if this machine has nodes of clusters: delete their data. Give the host name of the machine, to confirm',
    )
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<UninstallOptions>();
      await uninstall(context, homeOf(context, options), options);
    });
}

async function uninstall(
  context: CliContext,
  home: Home,
  { dryRun, deleteData }: UninstallOptions,
): Promise<void> {
  const { terminal } = context;
  const needed = await neededData(home);
  const others = await otherHomes(home);
  const programs = others.length === 0 ? await installedPrograms() : [];
  if (dryRun === true) {
    printLine(terminal, preview(home, needed, programs));
    if (others.length > 0) remark(terminal, keptFor(others));
    return;
  }
  requireConsent(needed, deleteData);
  await down(context, home, true);
  if (others.length > 0) remark(terminal, keptFor(others));
  else if (await enginesRun()) remark(terminal, keptFor(['another directory']));
  else await removePrograms(programs);
  if (existsSync(home.backupDirectory)) remark(terminal, `backups stay in ${home.backupDirectory}`);
  printLine(terminal, afterwards());
}

const afterwards = (): string => {
  const remover = packageRoot() === packagedRoot ? 'apt remove kluster' : 'npm uninstall --global kluster';
  return (
    'Kluster is uninstalled. Packages of the system, such as PostgreSQL and gcc, stay. ' +
    `The command itself is removed by \`${remover}\`.`
  );
};

const keptFor = (homes: readonly string[]): string =>
  `the database servers stay, because the installation in ${homes.join(' and ')} needs them`;

function preview(home: Home, needed: readonly string[], programs: readonly Removable[]): string {
  const installation = existsSync(home.secretFile) ? [`the installation in ${home.directory}`] : [];
  const data = needed.map((name) => `  with ${name}`);
  const lines = [...installation, ...data, ...programs.map(({ text }) => text)];
  if (lines.length === 0) return 'There is nothing to remove.';
  return ['Would be removed:', ...lines.map((line) => `  ${line}`), 'Nothing was changed.'].join('\n');
}

/** The name protects from deleting the data of another machine than intended. */
function requireConsent(needed: readonly string[], confirmed: string | undefined): void {
  if (confirmed !== undefined && confirmed !== hostname())
    throw usageError(
      `--delete-data has to be the host name of this machine, ${hostname()}, not ${confirmed}`,
    );
  if (needed.length === 0 || confirmed !== undefined) return;
  throw new KlusterError(
    'machine_in_use',
    `this machine has ${needed.join(', ')}. To delete them with all their data, run ` +
      `\`${shellWords(['kluster', 'uninstall', '--delete-data', hostname()])}\``,
  );
}
