import { parallel, pointOfNoReturn, serial, type Group, type Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import { acceptOnMetadata, acceptOnShard } from './accept.ts';
import { choosePasswords, forgetPasswords } from './accounts.ts';
import { adoptPasswords } from './adopt.ts';
import { endOnShard } from './end-old.ts';
import type { RotatePasswordsPrepared } from './parameters.ts';
import { storeOnMachines } from './store-on-machines.ts';

/**
 * All servers accept the old and the new passwords until everybody uses the new ones. So no session fails.
 *
 * 1. The servers accept the new passwords too.
 * 2. The manager and the compute nodes use them.
 * 3. Point of no return: replicas use them, and the old ones end.
 */
export function rotatePasswordsPlan(prepared: RotatePasswordsPrepared): Group<Services> {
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
