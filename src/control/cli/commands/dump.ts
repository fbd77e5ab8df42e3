import type { Command } from 'commander';
import { readHomeConfig } from '../../manager/home-config.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { CommandExit } from '../exit.ts';
import { serverAccess, type ServerChoice } from '../server-access.ts';
import { runDump } from '../sql-client.ts';

interface DumpOptions extends Pick<ServerChoice, 'cluster' | 'comp'> {
  readonly database: string;
}

/** `kluster dump`: runs pg_dump on a compute node. */
export function addDumpCommand(program: Command, context: CliContext): void {
  const command = program
    .command('dump')
    .summary('Write a database as SQL that any PostgreSQL can load')
    .description('Write a database of a cluster with pg_dump, as it is at one moment on all shards.')
    .argument('[pg_dump arguments...]', 'arguments for pg_dump, after --, such as -- -Fc -f shop.dump')
    .option('--cluster <id or name>', 'id, name or nick name; not needed if there is only one cluster')
    .option('--comp <id or name>', 'the compute node that reads the rows (default: the first one)')
    .option('--database <name>', 'the database to write', 'postgres');
  command.action(async (dumpArguments: readonly string[]) => {
    const options = command.optsWithGlobals<GlobalOptions & DumpOptions>();
    const home = homeOf(context, options);
    const access = {
      ...(await serverAccess(home, options, context.interrupted)),
      database: options.database,
    };
    const exitCode = await runDump(access, dumpArguments, (await readHomeConfig(home)) ?? {});
    if (exitCode !== 0) throw new CommandExit(exitCode);
  });
}
