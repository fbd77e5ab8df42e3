import type { Command } from 'commander';
import type { AuditEntryJson } from '../../../base/core/api/rest-types.ts';
import { connectManager, type CliContext, type GlobalOptions } from '../context.ts';
import { CommandExit, exitCodes } from '../exit.ts';
import { formatTable, type Column } from '../table.ts';
import { printJson, printLine } from '../terminal.ts';
import { positiveNumber } from '../option-values.ts';

interface AuditOptions extends GlobalOptions {
  readonly json?: boolean;
}

const columns: readonly Column<AuditEntryJson>[] = [
  { title: 'id', value: (entry) => entry.id },
  { title: 'at', value: (entry) => entry.at },
  { title: 'caller', value: (entry) => entry.caller },
  { title: 'role', value: (entry) => entry.role },
  { title: 'from', value: (entry) => entry.from },
  { title: 'action', value: (entry) => entry.action },
  { title: 'job', value: (entry) => entry.job_id },
  { title: 'error', value: (entry) => entry.error?.kind },
];

/** `kluster audit list|verify`. */
export function addAuditCommands(program: Command, context: CliContext): void {
  const audit = program.command('audit').description('Show who has requested which change');
  audit
    .command('list')
    .description('List the requests, newest first')
    .option('--limit <number>', 'maximum number of entries', positiveNumber, 20)
    .option('--json', 'print JSON with all parameters, for programs')
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<AuditOptions & { readonly limit: number }>();
      const entries = await (await connectManager(context, options)).auditEntries(options.limit);
      if (options.json === true) printJson(context.terminal, { entries });
      else printLine(context.terminal, formatTable(columns, entries));
    });
  audit
    .command('verify')
    .description('Check whether the log was changed. If it was, the exit status is 1')
    .action(async (_options: unknown, command: Command) => {
      const api = await connectManager(context, command.optsWithGlobals<GlobalOptions>());
      const { rows, first_wrong: wrong } = await api.auditVerdict();
      const unchanged = `${String(rows)} entries are unchanged`;
      printLine(
        context.terminal,
        wrong === null ? unchanged : `${unchanged}; entry ${String(wrong)} was changed or removed`,
      );
      if (wrong !== null) throw new CommandExit(exitCodes.failed);
    });
}
