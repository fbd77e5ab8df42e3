import type { Topology } from '../../../base/core/api/replay-topology.ts';
import type { KnownMachineJson, KnownNodeJson } from '../../../base/core/api/topology-json.ts';
import { isDown } from '../../../base/core/health.ts';
import { isQuiet, nowhere, type AlarmCheck, type Lasting } from '../../../control/manager/alarms/problems.ts';
import { readHealing, type Healing } from '../catalog/healing.ts';
import { spareNodes } from '../core/redundancy.ts';
import { someOf } from '../core/some-of.ts';

const works = ({ status, answers }: KnownNodeJson): boolean => !isDown(status) || answers === true;

/** The shards with replicas that lack a node of this machine, and would not survive the loss of their primary. */
function withoutFailover({ clusters }: Topology, address: string): readonly string[] {
  return clusters.flatMap(({ cluster_id: id, ha_mode: haMode, shards }) =>
    shards.flatMap(({ shard_name: name, acknowledgements_wanted: fullsyncLevel, nodes }) => {
      const isMissed = nodes.some((node) => node.hostaddr === address && node.answers !== true);
      const isAtRisk =
        haMode !== 'no_rep' && isMissed && spareNodes({ haMode, fullsyncLevel }, nodes, works) < 1;
      return isAtRisk ? [`${name} of cluster ${String(id)}`] : [];
    }),
  );
}

function failoverProblem(hostaddr: string, shards: readonly string[], healing: Healing | undefined): Lasting {
  const command = `kluster machine replace ${hostaddr}`;
  const remedy =
    healing === undefined
      ? `Start the machine, or run: ${command}`
      : `The manager replaces the machine after ${String(healing.afterSeconds)} s, if there is room and few machines look dead. To see what is missing, or to begin now, run: ${command}`;
  const message = `without ${hostaddr}, these shards cannot fail over: ${someOf(shards)}. ${remedy}`;
  return {
    ...nowhere,
    key: `failover:${hostaddr}`,
    type: 'failover_impossible',
    level: 'FATAL',
    info: { ip: hostaddr, message },
  };
}

const forgottenProblem = ({ hostaddr }: KnownMachineJson): Lasting => ({
  ...nowhere,
  key: `drained:${hostaddr}`,
  type: 'machine_drained',
  level: 'ERROR',
  info: {
    ip: hostaddr,
    message: `the machine is drained for longer than planned, and its shards lack a node. Run: kluster machine return ${hostaddr}`,
  },
});

export const machineProblems: AlarmCheck = async (_catalog, sql, topology) => {
  const expected = topology.machines.filter((machine) => !isQuiet(machine));
  const missed = expected
    .filter(({ status }) => status === 'offline')
    .map(({ hostaddr }) => ({ hostaddr, shards: withoutFailover(topology, hostaddr) }))
    .filter(({ shards }) => shards.length > 0);
  const healing = missed.length === 0 ? undefined : await readHealing(sql);
  return {
    suspected: [
      ...missed.map(({ hostaddr, shards }) => failoverProblem(hostaddr, shards, healing)),
      ...expected
        .filter(({ absence, instances }) => absence?.reason === 'drained' && instances > 0)
        .map((machine) => forgottenProblem(machine)),
    ],
  };
};
