import { Check } from 'typebox/value';
import { defineMission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { admitChange } from '../clusters/admit-change.ts';
import {
  resetClusterVariableParas,
  setClusterVariableParas,
  setClusterVariablePrepared,
} from './parameters.ts';
import { setClusterVariablePlan } from './plan.ts';
import { prepareSetClusterVariable, setClusterVariableRules } from './prepare.ts';

export const setClusterVariable = defineMission<Services>()({
  jobType: 'set_cluster_variable',
  aliases: ['set_variables'],
  touches: 'named clusters',
  summary: 'Set a variable on all storage nodes or all compute nodes of a cluster',
  paras: setClusterVariableParas,
  prepared: setClusterVariablePrepared,
  example: {
    cluster_id: '1',
    machine_type: 'storage',
    variable: 'innodb_log_buffer_size',
    type: 'integer',
    value: '8388608',
  },
  doneText: 'OK',
  admit: (services, paras) => admitChange(services, setClusterVariableRules(paras)),
  prepare: prepareSetClusterVariable,
  plan: setClusterVariablePlan,
  attachment({ prepared }) {
    if (!Check(setClusterVariablePrepared, prepared)) return null;
    return { cluster_id: String(prepared.clusterId), restart: prepared.needsRestart ? '1' : '0' };
  },
});

export const resetClusterVariable = defineMission<Services>()({
  ...setClusterVariable,
  jobType: 'reset_cluster_variable',
  aliases: [],
  summary: 'Give a variable its default again, on all storage nodes or all compute nodes of a cluster',
  paras: resetClusterVariableParas,
  example: { cluster_id: '1', machine_type: 'storage', variable: 'long_query_time' },
  admit: (services, paras) => admitChange(services, setClusterVariableRules(paras)),
  prepare: prepareSetClusterVariable,
  plan: setClusterVariablePlan,
});
