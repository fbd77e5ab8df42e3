import type { Command } from 'commander';
import type { DiagnosticsOptions } from '../write-diagnostics.ts';
import type { CliContext } from '../context.ts';

/** `kluster diagnostics`: one archive for whoever looks into a fault. */
export function addDiagnosticsCommand(program: Command, context: CliContext): void {
  program
    .command('diagnostics')
    .summary('Write an archive of logs, settings and findings')
    .description(
      'Write one .tar.gz with the logs and settings of all machines and nodes, the findings of the doctor, jobs, events,\n' +
        'alarms and the most expensive statements. It has no secrets. If no manager answers, it has the files of this machine.',
    )
    .option('--cluster <id or name>', 'leave out the nodes of other clusters')
    .option('--since <time>', 'leave out what is older than this time, or than a duration such as 2h')
    .option('--log-size <size>', 'how much of the end of each log, up to 16M (default: 2M)')
    .option('-o, --output <path>', 'a new file, or a directory for it (default: the present directory)')
    .option('--local', 'ask no manager: take the files of this machine')
    .option('--json', 'print the path and the index of the archive as JSON')
    .action(async (_options: unknown, command: Command) => {
      // Loaded only now, so that other commands start quickly.
      const { writeDiagnostics } = await import('../write-diagnostics.ts');
      await writeDiagnostics(context, command.optsWithGlobals<DiagnosticsOptions>());
    });
}
