import type { ImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';
import { getClusterDetail } from './get-cluster-detail.ts';
import { getClusterSummary, getMachineSummary, getMetaMode, getMetaSummary } from './summaries.ts';
import { getVariable } from './get-variable.ts';
import { listDefinitions } from './list-definitions.ts';
import { listNoswitch } from './list-noswitch.ts';

/** The job types that only read, without the doctor and those of features. */
export const queries: readonly ImmediateJob<Services>[] = [
  getClusterDetail,
  getClusterSummary,
  getMachineSummary,
  getMetaMode,
  getMetaSummary,
  getVariable,
  listDefinitions,
  listNoswitch,
];
