import type { Command } from 'commander';
import { printableLines } from '../core/printable.ts';
import { packageVersion } from '../system/package-version.ts';
import { addAgentCommand } from './commands/agent.ts';
import { addAuditCommands } from './commands/audit.ts';
import { addCertificateCommand } from '../trust/cli/commands/certificate.ts';
import { addCompletionCommand } from './commands/completion.ts';
import { addConnectCommand } from './commands/connect.ts';
import { addConsoleCommand } from './commands/console.ts';
import { addPrepareXpanelCommand } from './commands/prepare-xpanel.ts';
import { addDiagnosticsCommand } from './commands/diagnostics.ts';
import { addDoctorCommand } from './commands/doctor.ts';
import { addDownCommand } from './commands/down.ts';
import { addDumpCommand } from './commands/dump.ts';
import { addFetchOldDataCommand } from '../backups/cli/commands/fetch-old-data.ts';
import { addFetchTableCommand } from '../backups/cli/commands/fetch-table.ts';
import { addImportCommands } from '../imports/cli/commands/import.ts';
import { addJobCommands } from './commands/job.ts';
import { addGroupCommands, addJobTypeCommands } from './commands/job-types.ts';
import { addMachineCommands } from './commands/machine.ts';
import { addManagerCommand } from './commands/manager.ts';
import { addServiceCommands } from './commands/service.ts';
import { addSessionsCommands } from './commands/sessions.ts';
import { addSetupCommand } from './commands/setup.ts';
import { addStandbyCommands } from '../standby/cli/commands/standby.ts';
import { addStatementsCommand } from './commands/statements.ts';
import { addStatusCommand } from './commands/status.ts';
import { addTokenCommands } from '../trust/cli/commands/token.ts';
import { addClusterCommands } from './commands/topology.ts';
import { addUninstallCommand } from './commands/uninstall.ts';
import { addUpCommand } from './commands/up.ts';
import { addUpgradeCommand } from './commands/upgrade.ts';
import { addUrlCommand } from './commands/url.ts';
import { addVersionCommand } from './commands/version.ts';
import type { CliContext } from './context.ts';
import { exitCodeHelp } from './exit.ts';
import { KlusterCommand } from './kluster-command.ts';

/** The command `kluster` with all subcommands. */
export function createProgram(context: CliContext): Command {
  const program = new KlusterCommand('kluster')
    .description('Turns Linux machines into distributed SQL clusters and keeps them running.')
    .version(packageVersion())
    .option('--home <directory>', 'directory of the installation (default: KLUSTER_HOME)')
    .option(
      '--url <url>',
      'address of the manager (default: KLUSTER_URL, or the manager of the installation)',
    )
    .option('--ca <file>', 'certificate of the authority that the API must have (default: KLUSTER_CA)')
    .option(
      '--fingerprint <sha256>',
      'fingerprint that `kluster up` prints, of the API or its authority (default: KLUSTER_FINGERPRINT)',
    )
    .addHelpText(
      'after',
      `
Environment:
  KLUSTER_HOME   directory of the installation; default /var/lib/kluster as root, else ~/.kluster
  KLUSTER_URL    URL of the manager
  KLUSTER_TOKEN  token for the manager
  KLUSTER_CA, KLUSTER_FINGERPRINT  how to recognize the manager, if it uses HTTPS
${exitCodeHelp}`,
    )
    .exitOverride()
    .configureOutput({
      writeOut: (text) => context.terminal.stdout.write(text),
      writeErr: (text) => context.terminal.stderr.write(printableLines(text)),
    })
    .showHelpAfterError('(run with --help for usage)');

  program.commandsGroup('Start and stop:');
  addUpCommand(program, context);
  addUpgradeCommand(program, context);
  addSetupCommand(program, context);
  addServiceCommands(program, context);
  addDownCommand(program, context);
  addUninstallCommand(program, context);
  addManagerCommand(program, context);
  addMachineCommands(program, context);
  addAgentCommand(program, context);
  program.commandsGroup('Show and connect:');
  addConsoleCommand(program, context);
  addPrepareXpanelCommand(program, context);
  addStatusCommand(program, context);
  addDoctorCommand(program, context);
  addDiagnosticsCommand(program, context);
  addStatementsCommand(program, context);
  addSessionsCommands(program, context);
  addVersionCommand(program, context);
  addClusterCommands(program, context);
  addUrlCommand(program, context);
  addCertificateCommand(program, context);
  addConnectCommand(program, context);
  addDumpCommand(program, context);
  addTokenCommands(program, context);
  addAuditCommands(program, context);
  addCompletionCommand(program, context);
  program.commandsGroup('Backups:');
  addFetchTableCommand(program, context);
  addFetchOldDataCommand(program, context);
  program.commandsGroup('Jobs:');
  addJobCommands(program, context);
  addGroupCommands(program, context);
  addImportCommands(program, context);
  addStandbyCommands(program, context);
  program.commandsGroup('Job types:');
  addJobTypeCommands(program, context);
  return program;
}
