import { join } from 'node:path';
import { expect } from 'vitest';
import { colonAddress, type HostPort } from '../../../src/base/core/model.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import { catalogAccount } from '../catalog/catalog-account.ts';
import { answered } from '../../chaos/support/answered.ts';
import { ManagerOfSeveral } from '../managers/several-managers.ts';
import { one, patienceMs, patiently, type Stage, type Tour } from './tour.ts';

const kill = ({ pid }: { readonly pid: number | null }): boolean => process.kill(one(pid), 'SIGKILL');
const primaryOf = async (tour: Tour): Promise<string> => colonAddress((await tour.shard()).primary);

async function metadataPrimary({ client }: Tour) {
  const { metadata } = await answered(patienceMs, () => client.status());
  return one(metadata.nodes.find(({ role }) => role === 'source'));
}

/** For a cluster whose shards have a node on each of three machines. */
export const failureStages: readonly Stage[] = [
  {
    name: 'a shard fails over in a drill, and when its primary and agent are killed',
    jobTypes: ['failover_drill'],
    async run(tour) {
      const first = await tour.shard();
      await tour.change('failover_drill', { shard_id: first.id, confirm: (await tour.cluster()).nick_name });
      await tour.expectHealthy();
      const { primary } = await tour.shard();
      expect(colonAddress(primary)).not.toBe(colonAddress(first.primary));
      await tour.installation.killAgent(primary.hostaddr);
      kill(primary);
      await expect.poll(() => primaryOf(tour), patiently).not.toBe(colonAddress(primary));
      await tour.installation.startAgent(primary.hostaddr);
      await tour.expectHealthy();
    },
  },
  {
    name: 'after the loss of all its machines, a shard fails over when the operator allows it',
    jobTypes: ['accept_lost_writes'],
    async run(tour) {
      const { installation } = tour;
      const { id, primary, replicas } = await tour.shard();
      expect(new Set([primary, ...replicas].map(({ hostaddr }) => hostaddr)).size).toBe(3);
      // Nothing can be acknowledged any more, so the replicas apply all that was, and the comparison finds no loss.
      await installation.killManager();
      for (const { hostaddr } of installation.machines) await installation.killAgent(hostaddr);
      kill(primary);
      for (const replica of replicas) await untilApplied(tour, replica);
      for (const replica of replicas) kill(replica);
      await Promise.all(replicas.map(({ hostaddr }) => installation.startAgent(hostaddr)));
      await installation.startManager();
      await expect
        .poll(async () => (await tour.cluster()).shards[0]?.reason, patiently)
        .toContain('may have lost');
      for (const replica of replicas) await untilApplied(tour, replica);
      await tour.ask('accept_lost_writes', { cluster_id: tour.id, shard_id: id });
      await expect.poll(() => primaryOf(tour), patiently).not.toBe(colonAddress(primary));
      await installation.startAgent(primary.hostaddr);
      await tour.expectHealthy();
    },
  },
  {
    name: 'the metadata cluster gets replicas, and fails over',
    jobTypes: ['add_nodes'],
    async run(tour) {
      await tour.done('add_nodes', { cluster_id: '-1', nodes: '2' });
      const primary = await metadataPrimary(tour);
      await tour.installation.killAgent(primary.hostaddr);
      kill(primary);
      await expect
        .poll(async () => colonAddress(await metadataPrimary(tour)), patiently)
        .not.toBe(colonAddress(primary));
      await tour.installation.startAgent(primary.hostaddr);
      await tour.expectHealthy();
      await tour.sql('CREATE TABLE after_failover (id serial)', 'INSERT INTO after_failover DEFAULT VALUES');
    },
  },
  {
    name: 'managers join, one takes the lead, and another one replaces it when it freezes',
    jobTypes: ['raft_mission'],
    async run(tour) {
      const first = tour.installation.client;
      const network = new URL(first.url).hostname.replace(/\d+$/, '');
      const managerAt = (host: string) => new ManagerOfSeveral(join(tour.directory, host), network + host);
      const [second, third] = [managerAt('12'), managerAt('13')];
      for (const manager of [second, third]) {
        tour.cleanups.push(() => manager.end());
        await manager.join(first);
      }
      tour.useManagers([second.url, third.url, first.url]);
      await tour.done('raft_mission', { task_type: 'transfer_leader', target_leader: second.address });
      await expect.poll(() => second.role(), patiently).toBe('leader');
      second.process.signal('SIGSTOP');
      await tour.change('set_cluster_variable', {
        machine_type: 'storage',
        variable: 'max_error_count',
        value: '4000',
      });
      second.process.signal('SIGCONT');
      await expect.poll(() => second.role(), patiently).toBe('follower');
    },
  },
];

async function untilApplied({ installation, id }: Tour, { hostaddr, port }: HostPort): Promise<void> {
  const account = await catalogAccount(installation.home, clusterScope(clusterId(Number(id))), 'management');
  const backlog = () =>
    withMysql({ hostaddr, port, ...account }, AbortSignal.timeout(patienceMs), (session) =>
      session.query(
        'SELECT 1 FROM performance_schema.replication_connection_status WHERE NOT GTID_SUBSET(RECEIVED_TRANSACTION_SET, @@gtid_executed)',
      ),
    );
  await expect.poll(backlog, patiently).toEqual([]);
}
