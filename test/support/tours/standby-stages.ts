import { expect } from 'vitest';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import { missions } from '../../../src/main/job-types.ts';
import { loginAt, one, patiently, sqlAt, type Stage, type Tour } from './tour.ts';

const otherCluster = async ({ client, id }: Tour) =>
  one((await client.clusters()).find((cluster) => String(cluster.cluster_id) !== id));

const untilFollowing = (tour: Tour): Promise<void> =>
  expect
    .poll(() => tour.ask('list_rcr', {}), patiently)
    .toMatchObject({ pairs: [{ state: 'following' }, { state: 'following' }] });

const pause = { allow_sw_delay: '120' };

/** The cluster of the tour is the primary at first, and again at the end. */
export const standbyStages: readonly Stage[] = [
  {
    name: 'a standby with two shards follows rows and DDL',
    jobTypes: ['create_cluster', 'create_rcr', 'modify_rcr', 'list_rcr'],
    async run(tour) {
      const { cluster_id: id, comps } = await tour.createCluster();
      await tour.done('create_rcr', { cluster_id: id, master_info: { cluster_id: tour.id } });
      const standby = loginAt(one(comps[0]));
      tour.followers = [standby];
      await tour.done('modify_rcr', { cluster_id: id, work_mode: 'stop_rcr' });
      await tour.sql('ALTER TABLE payers ADD size int DEFAULT 7');
      const sizes = () => sqlAt(standby, 'SELECT DISTINCT size FROM payers');
      await expect(sizes()).rejects.toMatchObject({ sqlState: '42703' });
      await tour.done('modify_rcr', { cluster_id: id, work_mode: 'start_rcr' });
      await expect.poll(sizes, patiently).toEqual([{ size: 7 }]);
      await untilFollowing(tour);
    },
  },
  {
    name: 'a shard of the standby is copied again, and a drill switches there and back',
    jobTypes: ['copy_standby_shards', 'rcr_drill'],
    async run(tour) {
      const { cluster_id: id, shards } = await otherCluster(tour);
      await tour.done('copy_standby_shards', { cluster_id: id, shard_id: one(shards[1]).shard_id });
      await untilFollowing(tour);
      await tour.change('rcr_drill', { ...pause, confirm: (await tour.cluster()).nick_name });
    },
  },
  {
    name: 'a token for one cluster of the pair starts no job of the pair',
    jobTypes: [],
    async run(tour) {
      for (const id of [tour.id, String((await otherCluster(tour)).cluster_id)]) {
        const { token } = await tour.client.createToken({
          name: `only-${id}`,
          role: 'operator',
          clusters: [id],
        });
        const client = new ManagerClient({ url: tour.client.url, token });
        for (const { jobType } of missions.filter((mission) => mission.jobType.includes('rcr'))) {
          const paras = { cluster_id: id, confirm: 'name', work_mode: 'stop_rcr' };
          await expect(client.preview({ job_type: jobType, paras }), jobType).rejects.toThrow(
            'is only for cluster',
          );
        }
      }
    },
  },
  {
    name: 'the standby takes over in a switch',
    jobTypes: ['manualsw_rcr'],
    async run(tour) {
      await untilFollowing(tour);
      await tour.change('manualsw_rcr', pause);
      tour.expectSwitched();
    },
  },
  {
    name: 'the first cluster is promoted, and the second one returns as its standby',
    jobTypes: ['promote_rcr', 'return_rcr'],
    async run(tour) {
      await tour.change('promote_rcr', { confirm: (await tour.cluster()).cluster_name });
      tour.expectSwitched();
      await tour.done('return_rcr', { cluster_id: (await otherCluster(tour)).cluster_id });
    },
  },
  {
    name: 'the pair ends, and the standby is deleted',
    jobTypes: ['delete_rcr', 'invite_rcr', 'delete_cluster'],
    async prepare(tour) {
      await untilFollowing(tour);
      // It becomes an independent cluster, which would accept transfers too.
      tour.followers = [];
    },
    async run(tour) {
      const { cluster_id: id, comps } = await otherCluster(tour);
      const standby = { cluster_id: id };
      await tour.done('delete_rcr', standby);
      const invitation = one((await tour.ask('invite_rcr'))['invitation']);
      await expect(tour.done('create_rcr', { ...standby, invitation })).rejects.toThrow(
        'is from this installation',
      );
      await tour.done('delete_cluster', standby);
      await expect(sqlAt(loginAt(one(comps[0])), 'SELECT')).rejects.toThrow('ECONNREFUSED');
    },
  },
];
