import type { Command } from 'commander';
import { readHomeConfig } from '../../manager/home-config.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { runSqlClient } from '../sql-client.ts';
import { CommandExit } from '../exit.ts';
import { serverAccess, type ServerChoice } from '../server-access.ts';
import { addServerOptions } from './url.ts';

/** `kluster connect`: opens psql or mysql on a database server. */
export function addConnectCommand(program: Command, context: CliContext): void {
  const command = program
    .command('connect')
    .description('Open a SQL session on a database server, as its administrator')
    .argument('[client arguments...]', 'arguments for psql or mysql, after --, such as -- -c "SELECT 1"');
  addServerOptions(command).action(async (clientArguments: readonly string[]) => {
    const options = command.optsWithGlobals<GlobalOptions & ServerChoice>();
    const home = homeOf(context, options);
    const access = await serverAccess(home, { ...options, withFallback: true }, context.interrupted);
    const exitCode = await runSqlClient(access, clientArguments, (await readHomeConfig(home)) ?? {});
    if (exitCode !== 0) throw new CommandExit(exitCode);
  });
}
