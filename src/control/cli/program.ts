import type { Command } from 'commander';
import { printableLines } from '../../base/core/printable.ts';
import { packageVersion } from '../../base/system/package-version.ts';
import { addAgentCommand } from './commands/agent.ts';
import { addAuditCommands } from './commands/audit.ts';
import { addCertificateCommand } from './commands/certificate.ts';
import { addCompletionCommand } from './commands/completion.ts';
import { addConnectCommand } from './commands/connect.ts';
import { addConsoleCommand } from './commands/console.ts';
import { addPrepareXpanelCommand } from './commands/prepare-xpanel.ts';
import { addDiagnosticsCommand } from './commands/diagnostics.ts';
import { addDoctorCommand } from './commands/doctor.ts';
import { addDownCommand } from './commands/down.ts';
import { addDumpCommand } from './commands/dump.ts';
import { addJobCommands } from './commands/job.ts';
import { addJobTypeCommands } from './commands/job-types.ts';
import { addMachineCommands } from './commands/machine.ts';
import { addManagerCommand } from './commands/manager.ts';
import { addServiceCommands } from './commands/service.ts';
import { addSetupCommand } from './commands/setup.ts';
import { addStatusCommand } from './commands/status.ts';
import { addTokenCommands } from './commands/token.ts';
import { addClusterCommands } from './commands/topology.ts';
import { addUninstallCommand } from './commands/uninstall.ts';
import { addUpCommand } from './commands/up.ts';
import { addUpgradeCommand } from './commands/upgrade.ts';
import { addUrlCommand } from './commands/url.ts';
import { addVersionCommand } from './commands/version.ts';
import type { CliContext } from './context.ts';
import { exitCodeHelp } from './exit.ts';
import type { Feature } from './feature.ts';
import { arrangeHelp } from './help.ts';
import { KlusterCommand } from './kluster-command.ts';

/** The command `kluster` with all subcommands. */
export function createProgram(context: CliContext, features: readonly Feature[]): Command {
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

  addUpCommand(program, context);
  addUpgradeCommand(program, context);
  addSetupCommand(program, context);
  addServiceCommands(program, context);
  addDownCommand(program, context);
  addUninstallCommand(program, context);
  addManagerCommand(program, context);
  addMachineCommands(program, context);
  addAgentCommand(program, context);
  addConsoleCommand(program, context);
  addPrepareXpanelCommand(program, context);
  addStatusCommand(program, context);
  addDoctorCommand(program, context);
  addDiagnosticsCommand(program, context);
  addVersionCommand(program, context);
  addClusterCommands(program, context);
  addUrlCommand(program, context);
  addCertificateCommand(program, context);
  addConnectCommand(program, context);
  addDumpCommand(program, context);
  addTokenCommands(program, context);
  addAuditCommands(program, context);
  addCompletionCommand(program, context);
  addJobCommands(program, context);
  addJobTypeCommands(program, context);
  for (const { heading, commands = [] } of features) {
    program.commandsGroup(heading);
    for (const add of commands) add(program, context);
  }
  arrangeHelp(program, features);
  return program;
}
