import { Option, type Command } from 'commander';
import { isLoopback } from '../../../base/core/url-host.ts';
import { proxyKinds } from '../../../base/engines/proxy-kinds.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { connectionUrl, jdbcUrl } from '../connection-url.ts';
import { usageError } from '../exit.ts';
import { serverAccess, type ServerChoice } from '../server-access.ts';
import { printLine } from '../terminal.ts';

interface UrlOptions extends ServerChoice {
  readonly sslrootcert?: string;
  readonly database?: string;
  readonly jdbc?: boolean;
}

/** Options that select a database server. */
export function addServerOptions(command: Command): Command {
  command
    .option('--metadata', 'the metadata server')
    .option(
      '--cluster <id or name>',
      'its first compute node (id, name or nick name; not needed if there is only one cluster)',
    )
    .option('--comp <id or name>', 'another compute node, such as comp2')
    .option('--shard [id or name]', 'the primary of a shard, such as shard_2 (default: the first shard)')
    .option('--node <id or address>', 'with --shard: another storage node than the primary')
    .option('--application', "on a compute node: use the application's account");
  for (const option of proxyOptions()) command.addOption(option);
  return command;
}

const proxyOptions = (): readonly Option[] =>
  proxyKinds.map((kind) =>
    new Option(
      `--${kind.name}`,
      `the ${kind.name} (${kind.title}) beside a compute node, with the application's account`,
    )
      .implies({ beside: kind } satisfies ServerChoice)
      .conflicts(proxyKinds.flatMap(({ name }) => (name === kind.name ? [] : [name]))),
  );

const speaksMysql = ({ metadata, shard, beside }: ServerChoice): boolean =>
  metadata === true || shard !== undefined || beside?.protocol === 'mysql';

/**
 * `kluster url`: prints the connection URL of a server, with its password. Reads the files of the home, so no
 * manager is needed.
 */
export function addUrlCommand(program: Command, context: CliContext): void {
  const command = program
    .command('url')
    .summary('Print the URL of a database server, with a password')
    .description(
      'Print the URL of a database server, with the account and password of its administrator.\n' +
        'Do not write it to logs. Only the owner of the installation can use this command.',
    );
  addServerOptions(command)
    .option('--all', 'all compute nodes, or with --pooler all poolers: drivers take one that works')
    .option('--jdbc', 'in the form for the JDBC driver of PostgreSQL')
    .option('--database <name>', 'the database (default on a compute node: postgres)')
    .option(
      '--sslrootcert <file>',
      'where the program that uses the URL finds the output of "kluster certificate" (default: in the home)',
    )
    .action(async () => {
      const options = command.optsWithGlobals<GlobalOptions & UrlOptions>();
      if (options.jdbc === true && speaksMysql(options))
        throw usageError('--jdbc needs a compute node or a pooler');
      const { authority, ...access } = await serverAccess(
        homeOf(context, options),
        options,
        context.interrupted,
      );
      // No other machine can take the place of a server on a loopback address.
      const isLocal = [access, ...(access.others ?? [])].every(({ hostaddr }) => isLoopback(hostaddr));
      const known = isLocal ? undefined : authority;
      const file = options.sslrootcert ?? known;
      printLine(
        context.terminal,
        (options.jdbc === true ? jdbcUrl : connectionUrl)({
          ...access,
          ...(options.database !== undefined && { database: options.database }),
          ...(file !== undefined && { authority: file }),
        }),
      );
    });
}
