import type { Command } from 'commander';
import { packageVersion } from '../../../base/system/package-version.ts';
import type { MachineVersionsJson } from '../../../base/core/api/rest-types.ts';
import { connectManager, type CliContext, type GlobalOptions } from '../context.ts';
import { formatTable, type Column } from '../table.ts';
import { printJson, printLine } from '../terminal.ts';

const shownDigits = 12;

/** Such as `9.7.4, 8.4.2 (runs 8.4.2)`. What runs is named only if it differs from what is installed. */
function versionsText(machine: MachineVersionsJson, engine: 'mysql' | 'postgres'): string {
  const installed = machine.installed?.[engine]?.join(', ') ?? machine[engine] ?? '-';
  const running = machine.running?.[engine]?.join(', ') ?? '';
  return running === '' || running === installed ? installed : `${installed} (runs ${running})`;
}

const columns: readonly Column<MachineVersionsJson>[] = [
  { title: 'machine', value: ({ hostaddr }) => hostaddr },
  { title: 'agent', value: ({ agent }) => agent ?? 'does not answer' },
  { title: 'mysql', value: (machine) => versionsText(machine, 'mysql') },
  { title: 'postgresql', value: (machine) => versionsText(machine, 'postgres') },
  { title: 'extension', value: ({ extension }) => extension?.slice(0, shownDigits) ?? '-' },
];

/** `kluster version`: what runs where, for reports and before and after an update. */
export function addVersionCommand(program: Command, context: CliContext): void {
  program
    .command('version')
    .description('Show the versions of the manager, the agents and the database servers')
    .option('--json', 'print JSON, for programs')
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions & { readonly json?: boolean }>();
      const versions = await (await connectManager(context, options)).versions();
      if (options.json === true) {
        printJson(context.terminal, { command: packageVersion(), ...versions });
        return;
      }
      printLine(context.terminal, `command  ${packageVersion()}\nmanager  ${versions.manager}\n`);
      printLine(context.terminal, formatTable(columns, versions.machines));
    });
}
