import { metadataClusterId } from '../../../base/core/ids.ts';
import type { Machine, StorageNode } from '../../../base/core/model.ts';
import type { DoctorCheck } from '../../../control/queries/doctor/check.ts';
import type { ShardFacts } from '../../../control/queries/doctor/facts.ts';
import { defineFindings, type Finding } from '../../../control/queries/doctor/findings.ts';
import { membersOf, spareNodes } from '../core/redundancy.ts';
import { replicationOf } from './fleet.ts';

const finding = defineFindings({
  machine_stops_shard:
    'Give the shard three nodes on three machines (add_nodes), and start or replace those that do not work. With more nodes, raise fullsync_level or keep each on a machine of its own.',
  rack_stops_shard:
    'Add nodes in other racks (add_nodes with storage_iplists), and delete those that share a rack.',
  machine_out_of_service: 'When its maintenance is over, run kluster machine return.',
});

/** The machines or racks, of those that `domainOf` names, without which the shard would stop. */
function fatalDomains(facts: ShardFacts, domainOf: (node: StorageNode) => string): readonly string[] {
  const nodes = facts.nodes.map(({ node }) => node);
  const answering = facts.nodes.filter(({ answer }) => answer !== null).map(({ node }) => node);
  return [...new Set(membersOf(answering).map(domainOf))].filter(
    (domain) =>
      spareNodes(
        replicationOf(facts),
        nodes,
        (node) => answering.includes(node) && domainOf(node) !== domain,
      ) < 0,
  );
}

/** Pure. With one machine or one rack in all, nobody needs to be told that everything depends on it. */
export function singlePoints(
  shards: readonly ShardFacts[],
  machines: readonly Machine[],
): readonly Finding[] {
  const racks = new Map(
    machines.filter(({ machineType }) => machineType === 'storage').map((one) => [one.hostaddr, one.rackId]),
  );
  if (racks.size < 2) return [];
  const hasRacks = new Set(racks.values()).size > 1;
  return shards.flatMap((facts) => {
    const { cluster, shard } = facts;
    const where =
      cluster.id === metadataClusterId ? 'metadata cluster' : `cluster ${String(cluster.id)} ${shard.name}`;
    const hosts = fatalDomains(facts, ({ hostaddr }) => hostaddr);
    if (hosts.length > 0)
      return [finding('machine_stops_shard', where, `it may stop if ${hosts.join(' or ')} is lost`)];
    const lost = hasRacks ? fatalDomains(facts, ({ hostaddr }) => racks.get(hostaddr) ?? '') : [];
    const names = lost.map((rack) => JSON.stringify(rack)).join(' or ');
    return lost.length === 0
      ? []
      : [finding('rack_stops_shard', where, `it may stop if the rack ${names} is lost`)];
  });
}

export const machineNotices: DoctorCheck = {
  run(_services, { shards, catalog: { machines } }) {
    const absent = new Map(
      machines.flatMap(({ hostaddr, absence }) =>
        absence?.reason === 'drained' ? [[hostaddr, absence]] : [],
      ),
    );
    const drained = [...absent.keys()].map((hostaddr) =>
      finding('machine_out_of_service', `machine ${hostaddr}`, 'it is drained'),
    );
    return Promise.resolve({ findings: [], notices: [...drained, ...singlePoints(shards, machines)] });
  },
};
