import { Option, type Command } from 'commander';
import { roles, type Role } from '../../../base/core/api/roles.ts';
import type { TokenJson } from '../../../base/core/api/rest-types.ts';
import { connectManager, type CliContext, type GlobalOptions } from '../context.ts';
import { formatTable, type Column } from '../table.ts';
import { printJson, printLine } from '../terminal.ts';
import { positiveDays } from '../option-values.ts';

interface TokenOptions extends GlobalOptions {
  readonly json?: boolean;
}

interface CreateOptions extends TokenOptions {
  readonly role: Role;
  readonly days?: number;
  readonly clusters?: readonly string[];
}

const columns: readonly Column<TokenJson>[] = [
  { title: 'name', value: (token) => token.name },
  { title: 'role', value: (token) => token.role },
  { title: 'clusters', value: (token) => token.clusters?.join(', ') ?? 'all' },
  { title: 'created by', value: (token) => token.created_by },
  { title: 'created at', value: (token) => token.created_at },
  { title: 'expires at', value: (token) => token.expires_at ?? 'never' },
];

/** `kluster token create|list|revoke`. */
export function addTokenCommands(program: Command, context: CliContext): void {
  const token = program.command('token').description('Manage the tokens for the API');
  token
    .command('create')
    .description('Create a token, and print it: it is shown only once')
    .argument('<name>', 'name of the person or program that uses it')
    .addOption(
      new Option('--role <role>', 'viewer: reads; operator: also submits jobs; admin: also manages tokens')
        .choices(roles)
        .makeOptionMandatory(),
    )
    .option('--days <number>', 'number of days until it expires; default: never', positiveDays)
    .option(
      '--clusters <ids>',
      'ids or names of the only clusters that it may use, separated by commas; default: the whole installation',
      (text) => text.split(',').map((one) => one.trim()),
    )
    .option('--json', 'print JSON, for programs')
    .action(async (name: string, _options: unknown, command: Command) => {
      const options = command.optsWithGlobals<CreateOptions>();
      const { role, days, clusters } = options;
      const api = await connectManager(context, options);
      const created = await api.createToken({
        name,
        role,
        ...(days !== undefined && { days }),
        ...(clusters !== undefined && { clusters }),
      });
      if (options.json === true) printJson(context.terminal, created);
      else printLine(context.terminal, created.token);
    });
  token
    .command('list')
    .description('List the tokens, except those of config.json')
    .option('--json', 'print JSON, for programs')
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<TokenOptions>();
      const tokens = await (await connectManager(context, options)).tokens();
      if (options.json === true) printJson(context.terminal, { tokens });
      else printLine(context.terminal, formatTable(columns, tokens));
    });
  token
    .command('revoke')
    .description('Revoke a token; it stops working at once')
    .argument('<name>', 'name of the token')
    .action(async (name: string, _options: unknown, command: Command) => {
      await (await connectManager(context, command.optsWithGlobals<GlobalOptions>())).revokeToken(name);
      printLine(context.terminal, `token ${name} revoked`);
    });
}
