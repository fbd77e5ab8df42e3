import { expect } from 'vitest';
import type { ClusterJson } from '../../../src/base/core/api/rest-types.ts';
import { colonAddress } from '../../../src/base/core/model.ts';
import { nodesOf } from '../../../src/base/core/nodes-of.ts';
import { askDoctor } from '../healthy.ts';
import { kluster } from '../command-line.ts';
import { expectTransfers } from '../standby/transfers.ts';
import { loginAt, one, patiently, sqlAt, type Stage, type Tour } from './tour.ts';

const hostsOf = (servers: readonly { readonly hostaddr: string }[]): readonly string[] =>
  servers.map(({ hostaddr }) => hostaddr).toSorted();
const primariesOf = ({ shards }: ClusterJson): readonly string[] =>
  hostsOf(shards.flatMap(({ nodes }) => nodes.filter(({ role }) => role === 'source')));
const machine = (tour: Tour, index: number): string => one(tour.installation.machines[index]).hostaddr;
const command = (tour: Tour, ...words: string[]) =>
  kluster(tour.installation.home.directory, ['machine', ...words]);
const preview = (tour: Tour, jobType: string, hostaddr: string) =>
  tour.client.preview({ job_type: jobType, paras: { hostaddr } });

/** The writers keep the compute node that is not on the machine. */
const avoid = (tour: Tour, hostaddr: string): void => {
  tour.writable = tour.writable.filter((address) => address.hostaddr !== hostaddr);
};

/** As after a power failure. */
async function destroy(tour: Tour, hostaddr: string): Promise<void> {
  const { shards, comps } = await tour.cluster();
  await tour.installation.killAgent(hostaddr);
  for (const server of [...shards.flatMap(({ nodes }) => nodes), ...comps])
    if (server.hostaddr === hostaddr) process.kill(one(server.pid), 'SIGKILL');
}

/** For four machines. The first three have a node of each shard, and the first two a compute node. */
export const machineStages: readonly Stage[] = [
  {
    name: 'a machine is drained, and no second one meanwhile; its return spreads the primaries',
    jobTypes: ['drain_machine', 'return_machine'],
    async run(tour) {
      const hostaddr = machine(tour, 0);
      expect(primariesOf(await tour.cluster())).toContain(hostaddr);
      await tour.done('drain_machine', { hostaddr });
      const drained = await tour.cluster();
      expect(primariesOf(drained)).not.toContain(hostaddr);
      expect(nodesOf([drained]).filter((server) => server.hostaddr === hostaddr)).toMatchObject(
        Array.from({ length: 3 }, () => ({ status: 'manual_stop', pid: null })),
      );
      expect((await command(tour, 'list')).stdout).toContain('online, drained');
      const refused = await command(tour, 'drain', machine(tour, 1));
      expect(refused.exitCode).toBe(1);
      expect(refused.stdout + refused.stderr).toMatch(
        /needs 2 working nodes, and would have 1.*no compute node/s,
      );
      expect((await askDoctor(tour.client)).notices?.map(({ what }) => what)).toEqual([
        'machine_out_of_service',
        'machine_stops_shard',
        'machine_stops_shard',
      ]);

      // Both primaries on one machine, so that one must move.
      const [first, second] = [await tour.shard(0), await tour.shard(1)];
      if (first.primary.hostaddr !== second.primary.hostaddr)
        await tour.change('manual_switch', {
          shard_id: second.id,
          master_hostaddr: colonAddress(second.primary),
          assign_hostaddr: colonAddress(
            one(second.nodes.find((node) => node.hostaddr === first.primary.hostaddr)),
          ),
        });
      await tour.done('return_machine', { hostaddr });
      expect(new Set(primariesOf(await tour.cluster())).size).toBe(2);
      await tour.expectHealthy();
      expect(await askDoctor(tour.client)).toMatchObject({ clean: true, notices: [] });
    },
  },
  {
    name: 'a dead machine is healed, and its old servers are removed when it comes back',
    jobTypes: ['set_healing', 'get_healing'],
    prepare: async (tour) => avoid(tour, machine(tour, 0)),
    async run(tour) {
      const hostaddr = machine(tour, 0);
      expect((await command(tour, 'heal', '--after', '30m', '--dry-run')).exitCode).toBe(0);
      expect(await tour.ask('get_healing', {})).toMatchObject({ after: '0' });
      await tour.change('set_cluster_variable', {
        machine_type: 'computer',
        variable: 'work_mem',
        value: '9MB',
      });
      await tour.ask('set_healing', { after: '10s' });
      await destroy(tour, hostaddr);
      await expect
        .poll(async () => hostsOf(nodesOf([await tour.cluster()])), patiently)
        .not.toContain(hostaddr);
      const { shards, comps } = await tour.cluster();
      for (const { nodes } of shards) expect(hostsOf(nodes)).toEqual([1, 2, 3].map((n) => machine(tour, n)));
      expect(new Set(hostsOf(comps)).size).toBe(2);
      for (const comp of comps) {
        await expectTransfers(loginAt(comp), tour.acknowledged);
        expect(await sqlAt(loginAt(comp), 'SHOW work_mem')).toEqual([{ work_mem: '9MB' }]);
      }
      expect((await command(tour, 'heal', '--after', 'off')).stdout).toContain('Healing is off');
      await tour.installation.startAgent(hostaddr);
      await tour.expectHealthy();
    },
  },
  {
    name: 'a living machine is replaced and removed; without room nothing changes',
    jobTypes: ['replace_machine'],
    async run(tour) {
      const hostaddr = machine(tour, 3);
      await tour.done('replace_machine', { hostaddr, pv_limit: '500M' });
      expect(hostsOf(await tour.client.machines())).toEqual([0, 1, 2].map((n) => machine(tour, n)));
      for (const { nodes } of (await tour.cluster()).shards)
        expect(hostsOf(nodes)).toEqual([0, 1, 2].map((n) => machine(tour, n)));
      await expect(preview(tour, 'replace_machine', machine(tour, 2))).rejects.toThrow(
        /shard_1 of cluster 1 .*MiB of disk on a storage machine without a node of the shard/,
      );
    },
  },
];
