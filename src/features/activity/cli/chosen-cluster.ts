import type { Command } from 'commander';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { printable } from '../../../base/core/printable.ts';
import { connectManager, type CliContext, type GlobalOptions } from '../../../control/cli/context.ts';
import { usageError } from '../../../control/cli/exit.ts';
import type { ManagerApi } from '../../../control/cli/manager-api.ts';

export interface ClusterOptions extends GlobalOptions {
  readonly cluster?: string;
  readonly json?: boolean;
}

export const addClusterOptions = (command: Command): Command =>
  command
    .option('--cluster <name>', 'id, name or nick name of the cluster (default: the only one)')
    .option('--json', 'print JSON, for programs');

/** The manager, and the id of the cluster that the options name. */
export async function chosenCluster(
  context: CliContext,
  options: ClusterOptions,
): Promise<{ readonly api: ManagerApi; readonly cluster: number }> {
  if (options.cluster?.trim() === '') throw usageError('--cluster is empty');
  const api = await connectManager(context, options);
  if (options.cluster !== undefined) return { api, cluster: (await api.cluster(options.cluster)).cluster_id };
  const clusters = await api.clusters();
  const [first, ...others] = clusters;
  if (first === undefined) throw new KlusterError('cluster_not_found', 'There is no cluster');
  if (others.length === 0) return { api, cluster: first.cluster_id };
  const names = clusters.map(({ nick_name: nick, cluster_name: name }) => printable(nick || name));
  throw usageError(`There are several clusters. Choose one with --cluster: ${names.join(', ')}`);
}
