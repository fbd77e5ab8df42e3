import type { AgentFeature } from '../../agent/feature.ts';
import type { Carrier } from '../../base/core/pairs/peer.ts';
import type { Resources } from '../../base/system/resources.ts';
import type { ReadersOfShard } from '../ha/watch/binary-log-room.ts';
import type { WatchContext } from '../ha/watch/watch-loop.ts';
import type { RestRoutes } from '../http/options.ts';
import type { JobChange } from '../jobs/environment.ts';
import type { ImmediateJob } from '../jobs/immediate.ts';
import type { AnyMission } from '../jobs/mission.ts';
import type { Services } from '../jobs/services.ts';
import type { Context } from '../missions/clusters/orders.ts';
import type { ArchiveStates } from '../queries/archive-states.ts';
import type { DoctorCheck } from '../queries/doctor/check.ts';
import type { Gauges } from '../queries/gauges.ts';
import type { AlarmCheck } from './alarms/problems.ts';
import type { ClusterCollector } from './diagnostics/manager-diagnostics.ts';
import type { HomeConfig } from './home-config.ts';

/** What the loops of a feature get from the term of a leader. */
export interface TermContext extends WatchContext {
  readonly services: Services;
  readonly config: HomeConfig;
  readonly archives: ArchiveStates;
  /** Released when the term ends. */
  readonly resources: Resources;
  readonly onJobChange: (listener: (change: JobChange) => void) => void;
}

export type FindLogReaders = (term: TermContext, signal: AbortSignal) => Promise<ReadersOfShard>;

/** What a feature adds to managers. */
export interface ManagerFeature {
  readonly missions?: readonly AnyMission<Services>[];
  readonly immediateJobs?: readonly ImmediateJob<Services>[];
  /** Each is applied to all missions, and returns one that refuses what the feature forbids. */
  readonly guards?: readonly ((mission: AnyMission<Services>) => AnyMission<Services>)[];
  readonly checks?: readonly DoctorCheck[];
  readonly metrics?: readonly Gauges[];
  readonly alarms?: readonly AlarmCheck[];
  /** What needs binary logs while no job runs. */
  readonly logReaders?: readonly FindLogReaders[];
  readonly routes?: readonly RestRoutes<Services>[];
  readonly diagnostics?: readonly ClusterCollector[];
  /** A new leader awaits these before it repairs or opens any shard. */
  readonly beforeRepairs?: readonly ((scope: Pick<Context, 'services' | 'signal'>) => Promise<void>)[];
  /** Each starts regular work, when a new leader has resumed the jobs. */
  readonly loops?: readonly ((term: TermContext) => void)[];
}

/** All that the entry point puts together for a manager. */
export interface ManagerParts {
  readonly features: readonly ManagerFeature[];
  readonly jobTypes: AllJobTypes;
  /** For the metadata server, while the manager is its agent. */
  readonly agentFeatures: readonly AgentFeature[];
  readonly answerPeer: (services: Services, ...call: Parameters<Carrier>) => ReturnType<Carrier>;
}

/** The API, OpenAPI and the command line are derived from these lists. */
export interface AllJobTypes {
  readonly missions: readonly AnyMission<Services>[];
  readonly immediateJobs: readonly ImmediateJob<Services>[];
  /** It is one of the immediate jobs. */
  readonly doctor: ImmediateJob<Services>;
}
