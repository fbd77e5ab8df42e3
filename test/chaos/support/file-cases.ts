import { clusterId, clusterOf, type ModelCase } from './mission-case.ts';

/** Each file has other values, because finished changes stay also if the job fails. */
function applyCase(): ModelCase {
  let calls = 0;
  return {
    name: 'apply_fleet',
    jobType: 'apply_fleet',
    needs: ['create_cluster'],
    paras(state) {
      calls += 1;
      const variables = {
        storage: { net_retry_count: 10 + calls },
        computer: { work_mem: `${String(4 + calls)}M` },
      };
      const cluster = { variables, backup: { days: 7 + calls } };
      return { fleet: JSON.stringify({ clusters: { [clusterOf(state).cluster_name]: cluster } }) };
    },
  };
}

/** A file of clusters, and the job with which it removes variables. */
export const fileCases: readonly ModelCase[] = [
  {
    name: 'reset_cluster_variable',
    jobType: 'reset_cluster_variable',
    needs: ['set_cluster_variable:at_once'],
    ends: ['set_cluster_variable:at_once'],
    paras: (state) => ({
      cluster_id: clusterId(state),
      machine_type: 'storage',
      variable: 'long_query_time',
    }),
  },
  applyCase(),
];
