import { readFile } from 'node:fs/promises';
import { expect, onTestFinished } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { CatalogProbe } from '../catalog/catalog-probe.ts';
import { startWebhookReceiver } from '../fakes/webhook-receiver.ts';
import { machineParas, portRange } from '../installation.ts';
import { at } from './node-stages.ts';
import { one, type Stage, type Tour } from './tour.ts';

export const answerText = async (tour: Tour, jobType: string, paras?: JsonObject): Promise<string> =>
  JSON.stringify(await tour.ask(jobType, paras));

async function recorded({ installation }: Tour, query: string, value: string | number) {
  const probe = await CatalogProbe.open(installation.home);
  try {
    return await probe.rows(query, [value]);
  } finally {
    await probe.close();
  }
}

/** Jobs that mainly read and change the catalog. One machine must have no compute node. */
export const recordStages: readonly Stage[] = [
  {
    name: 'a machine leaves, returns, and is changed',
    jobTypes: ['delete_machine', 'create_machine', 'update_machine', 'set_machine', 'get_machine_summary'],
    async run(tour) {
      const { machines } = tour.installation;
      const used = new Set((await tour.cluster()).comps.map(({ hostaddr }) => hostaddr));
      const spare = one(machines.find(({ hostaddr }) => !used.has(hostaddr)));
      const which = { hostaddr: spare.hostaddr, machine_type: 'computer' };
      const paras = machineParas(spare, 'computer', portRange('computer', machines.indexOf(spare)));
      const records = () =>
        recorded(
          tour,
          "SELECT * FROM server_nodes WHERE machine_type = 'computer' AND hostaddr = ?",
          spare.hostaddr,
        );
      await tour.done('delete_machine', which);
      expect(await records()).toEqual([]);
      await tour.done('create_machine', paras);
      await tour.done('update_machine', { ...paras, rack_id: 'north' });
      await tour.done('set_machine', { ...which, node_stats: 'idle' });
      expect(await records()).toMatchObject([{ rack_id: 'north', node_stats: 'idle' }]);
      await tour.done('set_machine', { ...which, node_stats: 'running' });
      expect(await answerText(tour, 'get_machine_summary', {})).toContain(spare.hostaddr);
    },
  },
  {
    name: 'queries describe the installation',
    jobTypes: [
      'rename_cluster',
      'get_cluster_summary',
      'get_cluster_detail',
      'get_meta_mode',
      'get_meta_summary',
      'list_definitions',
      'doctor',
    ],
    async run(tour) {
      await tour.ask('rename_cluster', { cluster_id: tour.id, nick_name: 'bank' });
      expect(await answerText(tour, 'get_cluster_summary', {})).toContain('"bank"');
      const detail = await answerText(tour, 'get_cluster_detail', {
        cluster_name: (await tour.cluster()).cluster_name,
      });
      expect(detail).toContain(String((await tour.shard()).primary.port));
      expect(await answerText(tour, 'get_meta_mode', {})).toContain('no_rep');
      expect(await answerText(tour, 'get_meta_summary', {})).toContain(
        one((await tour.client.status()).metadata.nodes[0]).hostaddr,
      );
      expect(await answerText(tour, 'list_definitions')).toContain('payers');
      expect(await tour.ask('doctor')).toMatchObject({ findings: [] });
    },
  },
  {
    name: 'the rules of a shard are changed',
    jobTypes: ['set_noswitch', 'list_noswitch', 'del_noswitch', 'update_shard_degrade_conf', 'set_ro_weight'],
    async run(tour) {
      const { id, replicas } = await tour.shard();
      const shard = { cluster_id: tour.id, shard_id: id };
      const without = await answerText(tour, 'list_noswitch');
      await tour.ask('set_noswitch', { ...shard, type: '1', timeout: '3600' });
      expect(await answerText(tour, 'list_noswitch')).not.toBe(without);
      await tour.ask('del_noswitch', shard);
      expect(await answerText(tour, 'list_noswitch')).toBe(without);
      await tour.ask('update_shard_degrade_conf', {
        ...shard,
        conf_degrade_state: 'ON',
        conf_degrade_time: '77',
      });
      expect(await recorded(tour, 'SELECT degrade_conf_time FROM shards WHERE id = ?', id)).toEqual([
        { degrade_conf_time: 77 },
      ]);
      await tour.ask('update_shard_degrade_conf', { ...shard, conf_degrade_state: 'OFF' });
      await tour.ask('set_ro_weight', { ...at(one(replicas[0])), ro_weight: '7' });
      expect(
        await recorded(tour, 'SELECT ro_weight FROM shard_nodes WHERE id = ?', one(replicas[0]).node_id),
      ).toEqual([{ ro_weight: 7 }]);
    },
  },
  {
    name: 'monitoring is set up',
    jobTypes: [
      'mysqld_exporter',
      'postgres_exporter',
      'update_prometheus',
      'set_alarm_target',
      'list_alarm_targets',
      'delete_alarm_target',
    ],
    async run(tour) {
      const { primary } = await tour.shard();
      await tour.ask('mysqld_exporter', at(primary));
      await tour.ask('postgres_exporter', at(one(tour.writable[0])));
      await tour.ask('update_prometheus', {});
      expect(await readFile(tour.installation.home.targetsFile, 'utf8')).toContain(primary.hostaddr);
      const receiver = await startWebhookReceiver();
      onTestFinished(() => receiver.stop());
      await tour.ask('set_alarm_target', { name: 'on-call', webhook: receiver.url });
      expect(await answerText(tour, 'list_alarm_targets', {})).toContain('on-call');
      await tour.ask('delete_alarm_target', { name: 'on-call' });
      expect(await answerText(tour, 'list_alarm_targets', {})).not.toContain('on-call');
    },
  },
];
