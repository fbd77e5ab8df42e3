import { describe, expect, it } from 'vitest';
import { idKindOf } from '../../../src/base/core/parameters/references.ts';
import { missions } from '../../../src/main/job-types.ts';
import { channelKeyOf, newChannelKey } from '../../../src/base/core/pairs/channel-key.ts';
import { invitationText, invited, parseInvitation } from '../../../src/features/standby/core/invitation.ts';
import type { ClusterView } from '../../../src/base/core/pairs/side.ts';
import { followRefusal, mismatches } from '../../../src/base/core/pairs/suitability.ts';
import { pairNeeds } from '../../../src/features/standby/missions/pair/other-jobs.ts';

const view = (mysql: readonly (string | null)[], postgres: string): ClusterView => ({
  cluster: 1,
  clusterName: 'cluster_1',
  nickName: '',
  haMode: 'no_rep',
  metaDb: '',
  managers: [],
  authority: '',
  postgres: [postgres],
  shards: mysql.map((version, index) => ({
    id: index + 1,
    name: `shard_${String(index + 1)}`,
    primary: null,
    nodes: [],
    version,
  })),
});

describe('an invitation', () => {
  const channel = newChannelKey('a key');
  const access = {
    pair: invited,
    cluster: 7,
    secret: 's',
    managers: [{ hostaddr: '127.0.0.1', port: 1 }],
    channel,
  };
  const text = invitationText(access);

  it('survives line breaks', () => {
    expect(parseInvitation(` ${text.slice(0, 50)}\r\n${text.slice(50)}\n`)).toEqual(access);
  });

  it('is refused if it is cut off, or is something else', () => {
    for (const other of [text.slice(0, -9), text.slice(3), '', 'kluster-standby-1.bnVsbA'])
      expect(parseInvitation(other)).toBeUndefined();
  });

  it('has a key that only its installation derives', () => {
    const derived = (key: string) =>
      Buffer.from(channelKeyOf(key, channel.identity) ?? []).toString('base64url');
    expect(derived('a key')).toBe(channel.key);
    expect(derived('another key')).not.toBe(channel.key);
    expect(channelKeyOf('a key', 'a ticket')).toBeNull();
  });
});

describe('the engines of a pair', () => {
  it('need the same series and major version at first', () => {
    expect(mismatches(view(['9.7.0', null], '15.8'), view(['9.7.2', '9.7.2'], '15.10'))).toEqual([]);
    const usual = view(['9.7.0'], '15.8');
    const on = (architecture: string) => ({
      ...usual,
      shards: usual.shards.map((shard) => ({ ...shard, architecture })),
    });
    expect(mismatches(on('x86_64'), usual)).toEqual([]);
    expect(mismatches(on('x86_64'), on('aarch64')).join()).toContain('from x86_64 to aarch64');
    expect(mismatches(view(['8.4.2', '8.4.2'], '18.1'), view(['9.7.0'], '15.8'))).toEqual([
      expect.stringContaining('needs 2 shards'),
      expect.stringContaining('--mysql-version 8.4'),
      expect.stringContaining('needs PostgreSQL 18'),
    ]);
  });

  it('may be newer on the standby later', () => {
    const [old, fresh] = [
      { mysql: ['8.4.2'], postgres: ['15.8'] },
      { mysql: ['9.7.0'], postgres: ['18.1'] },
    ];
    expect(followRefusal(old, fresh)).toBeUndefined();
    expect(followRefusal({ mysql: [], postgres: [] }, old)).toBeUndefined();
    expect(followRefusal({ ...fresh, postgres: [] }, old)).toContain('MySQL 8.4.2');
    expect(followRefusal({ ...fresh, mysql: [] }, old)).toContain('PostgreSQL 15');
  });
});

/** They change only the nodes of a cluster, or read it, or check the pair themselves. */
const forAnyCluster = new Set([
  'delete_cluster',
  'add_nodes',
  'delete_node',
  'manual_switch',
  'rebuild_node',
  'set_cluster_variable',
  'reset_cluster_variable',
  'clone_cluster',
  'resize_cluster',
  'rotate_passwords',
  'add_comps',
  'delete_comp',
  'rebuild_comp',
  'set_poolers',
  'control_instance',
  'update_cluster_coldback_time_period',
  'update_backup_encrypt',
  'verify_backup',
  'logical_backup',
  'finish_import',
  'cancel_import',
  'copy_standby_shards',
]);

it('knows of each job type whether a standby can run it', () => {
  const unknown = missions.filter(
    ({ jobType, paras }) =>
      Object.keys(paras.properties).some((name) => idKindOf(name) === 'cluster') &&
      !Object.hasOwn(pairNeeds, jobType) &&
      !forAnyCluster.has(jobType) &&
      !jobType.includes('rcr'),
  );
  expect(unknown.map(({ jobType }) => jobType)).toEqual([]);
  for (const [jobType, needs] of Object.entries(pairNeeds)) {
    const { properties } =
      missions.find((mission) => mission.jobType === jobType)?.paras ?? expect.fail(jobType);
    expect(Object.keys(properties)).toEqual(expect.arrayContaining(Object.keys(needs)));
  }
});
