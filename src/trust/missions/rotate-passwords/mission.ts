import { Check } from 'typebox/value';
import { defineMission } from '../../../jobs/mission.ts';
import type { Services } from '../../../jobs/services.ts';
import { admitChange } from '../../../missions/clusters/admit-change.ts';
import { rotatePasswordsParas, rotatePasswordsPrepared } from './parameters.ts';
import { rotatePasswordsPlan } from './plan.ts';
import { prepareRotatePasswords, rotatePasswordsRules } from './prepare.ts';

/** For example after a machine was stolen, which knew the passwords of the clusters of its nodes. */
export const rotatePasswords = defineMission<Services>()({
  jobType: 'rotate_passwords',
  aliases: [],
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
