import { Check } from 'typebox/value';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { parallel, pointOfNoReturn, serial, type Group, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import {
  admitChange,
  requireWholeCluster,
  type ShapeRules,
} from '../../../../control/missions/clusters/admit-change.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { acceptOnMetadata, acceptOnShard } from './accept.ts';
import { choosePasswords, forgetPasswords } from './accounts.ts';
import { adoptPasswords } from './adopt.ts';
import { endOnShard } from './end-old.ts';
import {
  rotatePasswordsParas,
  rotatePasswordsPrepared,
  unknownCluster,
  type RotatePasswordsParas,
  type RotatePasswordsPrepared,
} from './parameters.ts';
import { replacePairSecret } from './pair-secret.ts';
import { storeOnMachines } from './store-on-machines.ts';

/** For example after a machine was stolen, which knew the passwords of the clusters of its nodes. */
export const rotatePasswords = defineMission<Services>()({
  jobType: 'rotate_passwords',
  aliases: [],
  touches: 'named clusters',
  summary: 'Give new passwords to the accounts with which the servers of a cluster work together',
  paras: rotatePasswordsParas,
  prepared: rotatePasswordsPrepared,
  example: { cluster_id: '1' },
  doneText: 'OK',
  admit: (services, paras) => admitChange(services, rotatePasswordsRules(paras)),
  prepare: prepareRotatePasswords,
  plan: (_, prepared) => rotatePasswordsPlan(prepared),
  attachment: ({ prepared }) =>
    Check(rotatePasswordsPrepared, prepared) ? { cluster_id: String(prepared.clusterId) } : null,
});

const rotatePasswordsRules = ({ cluster_id: id }: RotatePasswordsParas): ShapeRules => ({
  clusterId: id,
  codes: { unknown: unknownCluster, withoutMemo: unknownCluster },
  check: () => [],
});

/** A node that does not answer would keep the old passwords, and could not work with the others later. */
async function prepareRotatePasswords(
  { services, signal }: Context,
  paras: RotatePasswordsParas,
): Promise<RotatePasswordsPrepared> {
  const { cluster, shards, comps } = await requireWholeCluster(services, rotatePasswordsRules(paras), signal);
  const nodes = await services.catalog.readStorageNodes({ clusterId: cluster.id }, signal);
  const absent = [...nodes, ...comps].find(({ status }) => status !== 'active');
  if (absent !== undefined)
    throw new KlusterError(
      'nodes_away',
      `${absent.instanceId} of ${cluster.name} is ${absent.status}: all nodes must work when passwords change`,
    );
  const { database, sides } = services.catalog;
  return {
    isPaired: (await database.read((sql) => sides.find(sql, cluster.id), signal)) !== undefined,
    clusterId: cluster.id,
    clusterName: cluster.name,
    shards: shards.map(({ id, name }) => ({ id, name })),
    comps: comps.map(({ id, name }) => ({ id, name })),
  };
}

/**
 * All servers accept the old and the new passwords until everybody uses the new ones. So no session fails.
 *
 * 1. The servers accept the new passwords too.
 * 2. The manager and the compute nodes use them.
 * 3. Point of no return: replicas use them, and the old ones end.
 */
function rotatePasswordsPlan(prepared: RotatePasswordsPrepared): Group<Services> {
  const { clusterName, shards } = prepared;
  return serial('rotate_passwords', `change the passwords of ${clusterName}`, [
    choose(prepared),
    parallel(
      'accept',
      'accept the new passwords',
      shards.map((shard) => acceptOnShard(prepared, shard)),
    ),
    acceptOnMetadata(prepared),
    storeOnMachines(prepared),
    adoptPasswords(prepared),
    pointOfNoReturn,
    parallel(
      'end',
      'end the old passwords',
      shards.map((shard) => endOnShard(prepared, shard)),
    ),
    forget(prepared),
    ...(prepared.isPaired === true ? [replacePairSecret(prepared)] : []),
  ]);
}

function choose(prepared: RotatePasswordsPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'choose',
    title: 'choose new passwords',
    deadlineMs: 30_000,
    async run(context) {
      await choosePasswords(context, prepared);
      return null;
    },
    undo: (context) => forgetPasswords(context, prepared),
  };
}

function forget(prepared: RotatePasswordsPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'forget',
    title: 'delete the old passwords from the catalog',
    deadlineMs: 30_000,
    async run(context) {
      await forgetPasswords(context, prepared);
      return null;
    },
  };
}
