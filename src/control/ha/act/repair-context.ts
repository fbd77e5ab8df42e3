import type { Logger } from 'pino';
import type { FailureOnset } from '../../catalog/failovers.ts';
import type { JobId } from '../../../base/core/ids.ts';
import type { JobSubmission } from '../../jobs/directory.ts';
import type { AgentClients } from '../../../base/client/agent-clients.ts';
import type { FaultPoint } from '../../jobs/fault-points.ts';
import type { ShardContext } from './shard-context.ts';

/** Everything that the actions of the health loop need. */
export interface RepairContext extends ShardContext {
  readonly logger: Logger;
  /** Submits a job, once per idempotency key. */
  readonly submit: (submission: JobSubmission) => Promise<JobId>;
  readonly agents: AgentClients;
  /** Whether jobs can rebuild the nodes of this shard. */
  readonly canRebuild: boolean;
  /** Lets tests kill the manager at each step of a failover. */
  readonly faultPoint: FaultPoint;
  /** For the history, if the action replaces the primary. */
  readonly onset?: FailureOnset;
}
