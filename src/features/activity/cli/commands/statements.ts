import { Option, type Command } from 'commander';
import { statementOrders, type StatementQuery } from '../../../../base/core/api/statement-query.ts';
import { addClusterOptions, chosenCluster, type ClusterOptions } from '../chosen-cluster.ts';
import { remarkGaps } from '../output.ts';
import { statementDetailText, statementListNotes, statementListText } from '../statement-text.ts';
import type { CliContext } from '../../../../control/cli/context.ts';
import { positiveNumber } from '../../../../control/cli/option-values.ts';
import { printJson, printLine, remark } from '../../../../control/cli/terminal.ts';

type StatementOptions = ClusterOptions & StatementQuery;

async function listStatements(context: CliContext, options: StatementOptions): Promise<void> {
  const { terminal } = context;
  const { since, until, sort, limit, database, search } = options;
  const { api, cluster } = await chosenCluster(context, options);
  const list = await api.statements(cluster, { since, until, sort, limit, database, search });
  if (options.json === true) return printJson(terminal, list);
  printLine(terminal, statementListText(terminal, list));
  for (const note of statementListNotes(list)) remark(terminal, note);
  return remarkGaps(terminal, list);
}

async function showStatement(context: CliContext, id: string, options: StatementOptions): Promise<void> {
  const { terminal } = context;
  const { api, cluster } = await chosenCluster(context, options);
  const detail = await api.statement(cluster, { id, since: options.since, until: options.until });
  if (options.json === true) return printJson(terminal, detail);
  printLine(terminal, statementDetailText(detail));
  return remarkGaps(terminal, detail, 'plans, examples and error messages');
}

/** `kluster statements [id]`. */
export function addStatementsCommand(program: Command, context: CliContext): void {
  const command = program
    .command('statements')
    .description('Show which statements take the most time, on all compute nodes of a cluster')
    .argument('[id]', 'show this statement, with its plan');
  addClusterOptions(command)
    .option(
      '--since <when>',
      'start of the period: a duration such as 15m, or a time (default: 1h before its end)',
    )
    .option('--until <when>', 'end of the period (default: now)')
    .addOption(new Option('--sort <order>', 'highest first').choices(statementOrders).default('total'))
    .option('--limit <number>', 'maximum number of statements', positiveNumber, 20)
    .option('--database <name>', 'only statements in this database')
    .option('--search <text>', 'only statements that contain this text')
    .action(async (id: string | undefined) => {
      const options = command.optsWithGlobals<StatementOptions>();
      await (id === undefined ? listStatements(context, options) : showStatement(context, id, options));
    });
}
