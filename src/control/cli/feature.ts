import type { Command } from 'commander';
import type { ManagerFeature } from '../manager/feature.ts';
import type { CliContext } from './context.ts';
import type { JobCommand } from './job-flags.ts';

/** What a feature adds to managers and to the command line. Each of its job types gets a command by itself. */
export interface Feature extends ManagerFeature {
  /** The heading of its commands in `kluster --help`. */
  readonly heading: string;
  readonly commands?: readonly ((program: Command, context: CliContext) => void)[];
  /** Its job types that only the full help lists: the manager starts them, or another command does the same. */
  readonly unlisted?: readonly Pick<JobCommand, 'jobType'>[];
}
