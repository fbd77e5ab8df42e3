import type { Command } from 'commander';
import { consolePath } from '../../http/console.ts';
import { connectManager, type CliContext, type GlobalOptions } from '../context.ts';
import { printLine } from '../terminal.ts';

/** `kluster console`: prints a link with a one-time code that signs a browser in. */
export function addConsoleCommand(program: Command, context: CliContext): void {
  program
    .command('console')
    .description('Print a link to the web console that signs you in, once and within a minute')
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<GlobalOptions>();
      const api = await connectManager(context, options);
      const { code } = await api.signInCode();
      // Browsers do not send the part after the # to servers.
      printLine(context.terminal, `${api.url}${consolePath}/sign-in#${code}`);
    });
}
