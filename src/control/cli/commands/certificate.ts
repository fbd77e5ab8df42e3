import type { Command } from 'commander';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { readTextFile } from '../../../base/system/json-file.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { printLine } from '../terminal.ts';
import { unlessForbidden } from '../../../base/core/errors/has-code.ts';

/** `kluster certificate`: prints the authority of the database servers, which is no secret. */
export function addCertificateCommand(program: Command, context: CliContext): void {
  const command = program
    .command('certificate')
    .summary('Print the certificate with which clients verify database servers')
    .description(
      'Print the certificate with which clients verify the database servers of this installation (PEM).\n' +
        'For applications: sslmode=verify-full sslrootcert=FILE. Run it on a machine with a manager.',
    );
  command.action(async () => {
    const home = homeOf(context, command.optsWithGlobals<GlobalOptions>());
    const certificate = await unlessForbidden(readTextFile(home.serverAuthorityFile));
    if (certificate === undefined)
      throw new KlusterError(
        'configuration',
        `${home.directory} has no certificate for you: only its owner can read it, once a manager has started here`,
      );
    printLine(context.terminal, certificate.trimEnd());
  });
}
