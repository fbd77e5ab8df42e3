import { immediateJobs, jobTypes, missions } from './job-types.ts';
import type { JobCommand } from '../control/cli/job-flags.ts';

/** All job types of this version with a command. `kluster doctor` is a separate command. */
export const jobCommands: readonly JobCommand[] = [
  ...missions,
  ...immediateJobs.filter(({ jobType }) => jobType !== jobTypes.doctor.jobType),
];
