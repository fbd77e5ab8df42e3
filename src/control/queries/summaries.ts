import Type from 'typebox';
import { defineImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';
import { agentReports } from './agent-reports.ts';
import { clusterTrees } from './cluster-tree.ts';
import { metadataNow } from './metadata-now.ts';
import { takesConnection } from '../../base/system/reach.ts';

/** Values are text, and `storage_offine` and `computer_offine` are misspelt, because clients expect this. */
export const getClusterSummary = defineImmediateJob<Services>()({
  jobType: 'get_cluster_summary',
  aliases: [],
  touches: 'installation',
  summary: 'List the clusters, with the numbers of their nodes',
  paras: Type.Object({}),
  example: {},
  changes: false,
  async answer({ catalog }, _paras, signal) {
    const trees = await clusterTrees(catalog, signal);
    return {
      list_cluster: trees.map(({ cluster, shards, comps }) => {
        const nodes = shards.flatMap((shard) => shard.nodes);
        return {
          cluster_id: String(cluster.id),
          cluster_name: cluster.name,
          name: cluster.name,
          nick_name: cluster.nickName,
          ha_mode: cluster.haMode,
          shards: String(shards.length),
          comps: String(comps.length),
          storage_offine: String(nodes.filter(({ status }) => status !== 'active').length),
          computer_offine: String(comps.filter(({ status }) => status !== 'active').length),
        };
      }),
    };
  },
});

/** A machine is online when its agent answers. */
export const getMachineSummary = defineImmediateJob<Services>()({
  jobType: 'get_machine_summary',
  aliases: [],
  touches: 'installation',
  summary: 'List the machines, and whether their agents answer',
  paras: Type.Object({}),
  example: {},
  changes: false,
  async answer(services, _paras, signal) {
    const { catalog } = services;
    const machines = await catalog.database.read((sql) => catalog.machines.list(sql), signal);
    const reports = await agentReports(services, machines, signal);
    return {
      list_machine: [...reports].map(([hostaddr, report]) => ({
        hostaddr,
        status: report === undefined ? 'offline' : 'online',
      })),
    };
  },
});

const connectDeadlineMs = 1000;

export const getMetaSummary = defineImmediateJob<Services>()({
  jobType: 'get_meta_summary',
  aliases: [],
  touches: 'installation',
  summary: 'List the metadata servers',
  paras: Type.Object({}),
  example: {},
  changes: false,
  async answer(services, _paras, signal) {
    const { nodes } = await metadataNow(services, signal);
    const rows = nodes.map(async (node) => ({
      hostaddr: node.hostaddr,
      port: String(node.port),
      master: node.memberState === 'source' ? 'true' : 'false',
      status: (await takesConnection(node, { timeout: connectDeadlineMs, signal })) ? 'online' : 'offline',
    }));
    return { list_meta: await Promise.all(rows) };
  },
});

export const getMetaMode = defineImmediateJob<Services>()({
  jobType: 'get_meta_mode',
  aliases: [],
  touches: 'installation',
  summary: 'Show the replication mode of the metadata servers',
  paras: Type.Object({}),
  example: {},
  changes: false,
  async answer(services, _paras, signal) {
    return { mode: (await metadataNow(services, signal)).mode };
  },
});
