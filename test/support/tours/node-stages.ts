import { readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { detectCgroup } from '../../../src/agent/cgroup/detect.ts';
import { underscoreAddress, type HostPort } from '../../../src/base/core/model.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import { findMysql } from '../../../src/base/engines/installation/installation.ts';
import { programOf } from '../../../src/base/system/process-identity.ts';
import { readHomeConfig } from '../../../src/control/manager/home-config.ts';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import { catalogAccount } from '../catalog/catalog-account.ts';
import { addMysqlBuild, otherPatchNumber } from '../update/mysql-versions.ts';
import { expectTransfers } from '../standby/transfers.ts';
import { loginAt, one, sqlAt, type Stage, type Tour } from './tour.ts';

export const at = ({ hostaddr, port }: HostPort) => ({ hostaddr, port });

const variableOf = async (tour: Tour, node: HostPort, variable: string): Promise<unknown> =>
  (await tour.ask('get_variable', { ...at(node), variable }))['value'];

async function expectVariable(tour: Tour, variable: string, value: unknown): Promise<void> {
  for (const node of (await tour.shard()).nodes)
    expect(await variableOf(tour, node, variable)).toEqual(value);
}

/** For a cluster with replicas, whose machines have a second version of MySQL. */
export const nodeStages: readonly Stage[] = [
  {
    name: 'a new replica becomes the primary, and the former primary is deleted',
    jobTypes: ['add_nodes', 'manual_switch', 'delete_node'],
    async run(tour) {
      const { id, primary, nodes } = await tour.shard();
      // The failures of later stages need one node on each machine.
      await tour.change('add_nodes', { shard_id: id, nodes: '1', storage_iplists: [primary.hostaddr] });
      const added = one(
        (await tour.shard()).nodes.find(
          (node) => !nodes.map(underscoreAddress).includes(underscoreAddress(node)),
        ),
      );
      await tour.change('manual_switch', {
        shard_id: id,
        master_hostaddr: underscoreAddress(primary),
        assign_hostaddr: underscoreAddress(added),
      });
      await tour.change('delete_node', { shard_id: id, ...at(primary) });
      expect(await tour.shard()).toMatchObject({ primary: at(added), nodes: { length: nodes.length } });
    },
  },
  {
    name: 'a rebuilt replica is restarted, and becomes the primary',
    jobTypes: ['rebuild_node', 'control_instance'],
    async run(tour) {
      const { id, primary, replicas } = await tour.shard();
      const replica = one(replicas[0]);
      await tour.change('rebuild_node', {
        shard_id: id,
        rb_nodes: [at(replica)],
        allow_pull_from_master: '1',
        allow_replica_delay: '60',
      });
      const { pid } = one((await tour.shard()).replicas[0]);
      expect(pid).not.toBe(replica.pid);
      await tour.done('control_instance', { ...at(replica), control: 'restart' });
      await tour.change('manual_switch', {
        shard_id: id,
        master_hostaddr: underscoreAddress(primary),
        assign_hostaddr: underscoreAddress(replica),
      });
      const now = (await tour.shard()).primary;
      expect(now).toMatchObject(at(replica));
      expect(now.pid).not.toBe(pid);
    },
  },
  {
    name: 'variables and sizes change on the servers',
    jobTypes: ['set_variable', 'get_variable', 'set_cluster_variable', 'resize_cluster'],
    async run(tour) {
      const { primary } = await tour.shard();
      await tour.ask('set_variable', {
        ...at(primary),
        variable: 'max_error_count',
        type: 'integer',
        value: '2000',
      });
      expect(await variableOf(tour, primary, 'max_error_count')).toBe('2000');
      await tour.change('set_cluster_variable', {
        machine_type: 'storage',
        variable: 'max_error_count',
        value: '3000',
      });
      await expectVariable(tour, 'max_error_count', '3000');
      await tour.change('resize_cluster', { innodb_size: '96', max_connections: '70' });
      await expectVariable(tour, 'innodb_buffer_pool_size', String(96 * 1024 ** 2));
    },
  },
  {
    name: 'a file describes the cluster, and changes it',
    jobTypes: ['export_fleet', 'apply_fleet', 'reset_cluster_variable'],
    async run(tour) {
      const exported = async (): Promise<string> => {
        const { fleet } = await tour.ask('export_fleet', {});
        return typeof fleet === 'string' ? fleet : expect.fail('the answer has no file');
      };
      const changes = async (fleet: string, prune = '0') =>
        (await tour.done('apply_fleet', { fleet, prune })).attachment?.['changes'];
      const before = await exported();
      expect(before).toMatch(/innodb_size: 96M\n.*max_error_count: 3000\n/s);
      expect(await changes(before, '1')).toBe('0');
      const edited = before
        .replace('max_error_count: 3000', 'long_query_time: 500ms\n      computer:\n        work_mem: 8M')
        .replace('days: 7', 'days: 2w');
      expect([await changes(edited), await changes(edited)]).toEqual(['3', '0']);
      await expectVariable(tour, 'long_query_time', '0.500000');
      await expectVariable(tour, 'max_error_count', '3000');
      expect(await exported()).toMatch(/work_mem: 8MB\n.*days: 14\n/s);
      await tour.change('reset_cluster_variable', { machine_type: 'storage', variable: 'long_query_time' });
      await expectVariable(tour, 'long_query_time', '10.000000');
      expect(await changes(before, '1')).toBe('2');
      expect(await exported()).toBe(before);
      await expect(
        changes(before.replace('ha_mode: rbr', 'ha_mode: mgr').replace('3000', 'many')),
      ).rejects.toThrow(
        /^line 6: .*ha_mode is "mgr": no job can change it.*; line \d+: .*max_error_count is not possible/,
      );
    },
  },
  {
    name: 'the processor time of a node is limited',
    jobTypes: ['update_instance_cgroup'],
    whyNot: () => (detectCgroup() === null ? 'this user cannot create cgroups' : undefined),
    async run(tour) {
      const { hostaddr, port, pid } = (await tour.shard()).primary;
      await tour.done('update_instance_cgroup', {
        ip: hostaddr,
        port,
        type: 'mysql',
        cpu_cores: '2',
        cgroup_mode: 'quota',
      });
      expect(await readFile(`/proc/${pid}/cgroup`, 'utf8')).toContain('kluster');
    },
  },
  {
    name: 'compute nodes and poolers come and go',
    jobTypes: ['add_comps', 'set_poolers', 'rebuild_comp', 'delete_comp'],
    async run(tour) {
      await tour.change('add_comps', { comps: '1' });
      await tour.change('set_poolers', { install_pooler: '1' });
      const { comps, proxies } = await tour.cluster();
      const added = one(comps[tour.writable.length]);
      await tour.change('rebuild_comp', { comp_id: added.comp_id });
      for (const server of [added, one(proxies.at(-1))])
        await expectTransfers(loginAt(server), tour.acknowledged);
      await tour.change('delete_comp', { comp_id: added.comp_id });
      await tour.change('set_poolers', { install_pooler: '0' });
      for (const server of [added, ...proxies])
        await expect(sqlAt(loginAt(server), 'SELECT')).rejects.toThrow('ECONNREFUSED');
    },
  },
  {
    name: 'passwords, certificates and secrets are replaced',
    jobTypes: ['rotate_passwords', 'rotate_certificates', 'rotate_secrets'],
    async run(tour) {
      const { home } = tour.installation;
      const expectReplaced = async (
        read: () => Promise<unknown>,
        job: () => Promise<unknown>,
      ): Promise<void> => {
        const before = await read();
        await job();
        expect(await read()).not.toEqual(before);
      };
      await expectReplaced(
        () => catalogAccount(home, clusterScope(clusterId(Number(tour.id))), 'management'),
        () => tour.change('rotate_passwords'),
      );
      await expectReplaced(
        () => readFile(home.serverAuthorityFile, 'utf8'),
        () => tour.done('rotate_certificates', {}),
      );
      await expectReplaced(
        () => readFile(home.secretFile, 'utf8'),
        () => tour.done('rotate_secrets', {}),
      );
    },
  },
  {
    name: 'all storage nodes get another version of MySQL',
    jobTypes: ['update_cluster'],
    async run(tour) {
      const version = otherPatchNumber((await findMysql()).version);
      await expectVariable(tour, 'version', expect.not.stringContaining(version));
      await tour.change('update_cluster', { mysql_version: version });
      await expectVariable(tour, 'version', expect.stringContaining(version));
    },
  },
  {
    name: 'all storage nodes get newer libraries of their version',
    jobTypes: ['update_cluster'],
    async run(tour) {
      const version = otherPatchNumber((await findMysql()).version);
      const config = await readHomeConfig(tour.installation.home);
      const build = await addMysqlBuild(
        config?.mysqlDirectory ?? expect.fail('the tour has no own MySQL'),
        version,
      );
      await tour.change('update_cluster', { mysql_version: version });
      const programs = async () => (await tour.shard()).nodes.map(({ pid }) => programOf(pid ?? 0));
      await expect.poll(programs, { timeout: 30_000 }).toEqual(Array(3).fill(expect.stringContaining(build)));
    },
  },
];
