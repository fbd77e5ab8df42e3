import type { Command } from 'commander';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterJson, StatusJson } from '../../../base/core/api/rest-types.ts';
import { printable } from '../../../base/core/printable.ts';
import { readLiveProcess } from '../../manager/process-file.ts';
import { pairLine } from '../pair-text.ts';
import { readMetadataCredentials } from '../../manager/secrets.ts';
import { connectManager, homeOf, managerAddress, type CliContext, type GlobalOptions } from '../context.ts';
import { formatTable } from '../table.ts';
import { printJson, printLine } from '../terminal.ts';
import { machineColumns } from './topology.ts';
import { unlessForbidden } from '../../../base/core/errors/has-code.ts';

interface StatusOptions extends GlobalOptions {
  readonly json?: boolean;
}

/**
 * `kluster status`: shows everything that runs. If the manager does not answer, the exit code is 3, and only
 * the local data are shown.
 */
export function addStatusCommand(program: Command, context: CliContext): void {
  program
    .command('status')
    .description('Show the manager, the metadata servers, machines, clusters and their nodes')
    .option('--json', 'print JSON, for programs')
    .action(async (_options: unknown, command: Command) => {
      const options = command.optsWithGlobals<StatusOptions>();
      try {
        const status = await (await connectManager(context, options)).status();
        if (options.json === true) printJson(context.terminal, status);
        else printLine(context.terminal, describeStatus(status));
      } catch (error) {
        const down =
          error instanceof KlusterError && ['manager_unreachable', 'no_installation'].includes(error.kind);
        if (down && options.json === true)
          printJson(context.terminal, await knownWithoutManager(context, options));
        throw error;
      }
    });
}

/** The same format, from the files of the home. */
async function knownWithoutManager(context: CliContext, options: GlobalOptions): Promise<StatusJson> {
  const { url } = await managerAddress(context, options);
  const home = homeOf(context, options);
  const manager = await unlessForbidden(readLiveProcess(home.managerPidFile));
  const metadata = await unlessForbidden(readMetadataCredentials(home));
  return {
    manager: { url, pid: manager?.pid ?? null, leader: false },
    managers: [],
    may_fail: { machines: 0, reasons: ['no manager answers'] },
    metadata: {
      mode: 'unknown',
      state: null,
      reason: null,
      nodes: (metadata?.nodes ?? []).map(({ hostaddr, port }) => ({
        hostaddr,
        port,
        role: 'source',
        status: 'unknown',
        pid: null,
      })),
    },
    machines: [],
    clusters: [],
  };
}

function describeStatus(status: StatusJson): string {
  const { manager, managers, metadata, machines, clusters } = status;
  return [
    `manager   ${manager.url}  pid ${String(manager.pid)}  ${manager.leader ? 'leader' : 'not the leader'}`,
    ...(managers.length > 1 ? [describeManagers(status), '', describeMayFail(status)] : []),
    `metadata  ${metadata.mode}`,
    formatTable(
      [
        { title: 'metadata server', value: (node) => `${node.hostaddr}:${String(node.port)}` },
        { title: 'role', value: (node) => node.role },
        { title: 'status', value: (node) => node.status },
        { title: 'pid', value: (node) => node.pid },
      ],
      metadata.nodes,
    ),
    ...(metadata.state === null || metadata.state === 'healthy'
      ? []
      : [printable(`metadata: ${metadata.state}: ${metadata.reason ?? ''}`)]),
    '',
    formatTable(machineColumns, machines),
    ...clusters.flatMap((cluster) => ['', describeCluster(cluster)]),
  ].join('\n');
}

function describeManagers({ managers }: StatusJson): string {
  return formatTable(
    [
      { title: 'manager', value: (node) => `${node.hostaddr}:${String(node.port)}` },
      { title: 'role', value: (node) => node.role },
      { title: 'status', value: (node) => node.status },
    ],
    managers,
  );
}

export function describeMayFail({ may_fail: { machines, reasons } }: StatusJson): string {
  const which = machines === 0 ? 'none' : `any ${machines === 1 ? 'one' : String(machines)}`;
  const why = reasons.length === 0 ? '' : `: ${reasons.join('; ')}`;
  return `may fail  ${which} of the machines with a manager or a metadata server${why}`;
}

function describeCluster(cluster: ClusterJson): string {
  const nodes = [
    ...cluster.shards.flatMap((shard) =>
      shard.nodes.map((node) => ({
        ...node,
        id: node.node_id,
        part: `${shard.shard_name} (${String(shard.shard_id)})`,
      })),
    ),
    ...cluster.comps.map((comp) => ({ ...comp, id: comp.comp_id, part: comp.comp_name, role: 'compute' })),
    ...cluster.proxies.map((proxy) => ({ ...proxy, id: null, part: proxy.comp_name, role: proxy.kind })),
  ];
  const head = `cluster ${String(cluster.cluster_id)}  ${cluster.nick_name}  ${cluster.cluster_name}  ${cluster.ha_mode}`;
  const table = formatTable(
    [
      { title: 'part', value: (node) => node.part },
      { title: 'id', value: (node) => node.id },
      { title: 'address', value: (node) => `${node.hostaddr}:${String(node.port)}` },
      { title: 'role', value: (node) => node.role },
      { title: 'status', value: (node) => node.status },
      { title: 'pid', value: (node) => node.pid },
    ],
    nodes,
  );
  const pair = cluster.pair === undefined ? [] : [pairLine(cluster.pair)];
  return [printable(head), table, ...pair, ...healthWords(cluster), ...archiveWords(cluster)].join('\n');
}

/** Nothing about a healthy cluster. */
function healthWords({ health, troubles }: ClusterJson): readonly string[] {
  const words = troubles.map(({ where, state, reason }) => printable(`${where}: ${state}: ${reason}`));
  if (health === 'incomplete') return ['the cluster is not complete: a job creates or deletes it', ...words];
  if (health === 'stopped') return ['all compute nodes are stopped: no application can connect'];
  return health === 'checking' ? ['the state of the cluster is being checked'] : words;
}

/** The time up to which the cluster could be restored now. */
function archiveWords({ shards, restore_error: fault }: ClusterJson): readonly string[] {
  const archives = shards.flatMap(({ shard_name: name, archive }) =>
    archive === null ? [] : [{ name, ...archive }],
  );
  const times = archives.flatMap(({ stored_until: time }) => time ?? []).toSorted();
  const [oldest] = times;
  const troubles = archives.flatMap(({ name, missing, error }) => [
    ...(error === '' ? [] : [`${name}: binary logs are not stored: ${error}`]),
    ...(missing === 0 ? [] : [`${name}: ${String(missing)} transactions were lost before they were stored`]),
  ]);
  if (fault !== undefined) return [`backup: ${fault}`, ...troubles].map(printable);
  // After a gap, or with a shard whose logs are not stored yet, the time of the others says nothing.
  const isKnown =
    oldest !== undefined && times.length === shards.length && archives.every(({ missing }) => missing === 0);
  return [...(isKnown ? [`can be restored until ${oldest}`] : []), ...troubles].map(printable);
}
