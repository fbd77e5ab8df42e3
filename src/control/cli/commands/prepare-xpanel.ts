import type { Command } from 'commander';
import type { Catalog } from '../../catalog/catalog.ts';
import { defineXpanelMetadata } from '../../catalog/xpanel.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { withMysql } from '../../../base/engines/mysql/session/connection.ts';
import { defineXpanelRole } from '../../../base/engines/postgres/xpanel-role.ts';
import { homeOf, type CliContext, type GlobalOptions } from '../context.ts';
import { serverAccess, withCatalog } from '../server-access.ts';
import { printLine } from '../terminal.ts';
import { knownTls } from '../../manager/server-authority.ts';

const description = `Prepare the metadata server and all compute nodes for the XPanel console. Later compute nodes are prepared by their jobs.
This creates accounts with publicly known passwords: pgx on the metadata server, and kluster_xpanel on compute nodes.
Only the owner of the installation can use this command. It can be repeated.`;

/** `kluster prepare-xpanel`. It is no job type, because a token of an operator must not be able to open the metadata. */
export function addPrepareXpanelCommand(program: Command, context: CliContext): void {
  program
    .command('prepare-xpanel')
    .summary('Create the accounts and tables that the XPanel console needs')
    .description(description)
    .action(async (_options: unknown, command: Command) => {
      const { interrupted: signal, terminal } = context;
      const home = homeOf(context, command.optsWithGlobals<GlobalOptions>());
      const server = await serverAccess(home, { metadata: true }, signal);
      await withMysql({ ...server, tlsOf: await knownTls(home) }, signal, defineXpanelMetadata);
      const failures = await withCatalog(home, signal, (catalog) => prepareComputeNodes(catalog, signal));
      if (failures.length > 0)
        throw new KlusterError(
          'server_start_failed',
          `Some compute nodes are not prepared: ${failures.join('; ')}. Start them, and run this command again`,
        );
      printLine(
        terminal,
        `XPanel can connect. Write the metadata server ${colonAddress(server)} into its json/meta.json.`,
      );
      printLine(terminal, 'Its first user is super_dba with the password super_dba.');
    });
}

/** Returns what has failed. */
async function prepareComputeNodes(catalog: Catalog, signal: AbortSignal): Promise<readonly string[]> {
  const failures: string[] = [];
  for (const node of await catalog.readComputeNodes({}, signal)) {
    try {
      const access = await catalog.nodeAccess(node.clusterId, signal);
      await access.postgres(node, signal, defineXpanelRole);
    } catch (error) {
      signal.throwIfAborted();
      failures.push(`${colonAddress(node)}: ${errorText(error)}`);
    }
  }
  return failures;
}
