import type { Logger } from 'pino';
import type { Bell } from '../../base/system/bell.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { Credential } from '../catalog/trust/credentials.ts';
import type { InstallationAuthority } from '../catalog/trust/installation-authority.ts';
import type { KnownServers } from '../catalog/trust/known-servers.ts';
import type { AgentClients } from '../../base/client/agent-clients.ts';
import type { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { metadataShardId, type JobId } from '../../base/core/ids.ts';
import type { Shard, StorageNode } from '../../base/core/model.ts';
import { AgentWatch } from '../ha/watch/agent-watch.ts';
import { ComputeWatch } from '../ha/watch/compute-watch.ts';
import { InDoubtWatch } from '../ha/watch/in-doubt.ts';
import { ProxyWatch } from '../ha/watch/proxy-watch.ts';
import { defaultFailoverPolicy, type AgentReport } from '../ha/observe/shard-observation.ts';
import type { LostMachine } from '../ha/observe/silences.ts';
import { ServerCertificates } from '../ha/watch/server-certificates.ts';
import { ShardWatch } from '../ha/watch/shard-watch.ts';
import { ShardWatches } from '../ha/watch/shard-watches.ts';
import type { LoadLimit } from '../ha/watch/load-limit.ts';
import type { WatchMetrics } from '../ha/watch/watch-metrics.ts';
import type { JobSubmission } from '../jobs/directory.ts';
import type { ShardDiagnosis } from '../jobs/services.ts';
import type { HomeConfig } from './home-config.ts';

export interface Watches {
  readonly shardWatch: ShardWatches;
  /** The part of `shardWatch` for the metadata cluster, which also works while the metadata cannot be read. */
  readonly metadataWatch: ShardWatch;
  readonly computeWatch: ComputeWatch;
  readonly inDoubtWatch: InDoubtWatch;
  readonly proxyWatch: ProxyWatch;
  readonly agentWatch: AgentWatch;
  readonly certificates: ServerCertificates;
}

/** The health checks of a leader, not started yet. A report of an agent triggers the other checks at once. */
export function makeWatches(given: {
  readonly catalog: Catalog;
  readonly agents: AgentClients;
  readonly changes?: Bell;
  readonly logger: Logger;
  /** Measures whether the checks keep their intervals. */
  readonly metrics: WatchMetrics;
  /** The load of the event loop, which all checks take into account. */
  readonly loadLimit: LoadLimit;
  readonly failover: HomeConfig['failover'] | undefined;
  /** The machine of the former leader, if it is probably lost. */
  readonly lostMachine: LostMachine | undefined;
  readonly authority: InstallationAuthority;
  readonly known: KnownServers;
  /** The manager's account on metadata servers. */
  readonly metadataAccount: Credential;
  /** Submits a job. */
  readonly submit: (submission: JobSubmission) => Promise<JobId>;
  onLostLeadership(error: KlusterError): void;
  onDiagnosis(shard: Shard, diagnosis: ShardDiagnosis): void;
  /** Called when an agent has reported something, or a health check has a new result. */
  onReport(): void;
}): Watches {
  const { fastPerHour, cautiousSeconds } = { ...given.failover };
  const report = (node: StorageNode): AgentReport | null => agentWatch.report(node);
  const failoverPolicy = {
    fastPerHour: fastPerHour ?? defaultFailoverPolicy.fastPerHour,
    cautiousMs: cautiousSeconds === undefined ? defaultFailoverPolicy.cautiousMs : cautiousSeconds * 1000,
  };
  const onNewResult = (): void => given.onReport();
  const catalog = given.catalog.forRepairs();
  const shardWatch = new ShardWatches(
    catalog.shardRecords.kinds,
    (kind) => new ShardWatch({ ...given, catalog, kind, report, failoverPolicy, onNewResult }),
  );
  const computeWatch = new ComputeWatch(given);
  const inDoubtWatch = new InDoubtWatch({ ...given, catalog, report });
  const proxyWatch = new ProxyWatch({ ...given, catalog });
  const certificates = new ServerCertificates({ ...given, shards: shardWatch });
  const agentWatch = new AgentWatch({
    ...given,
    onSuspicion: (instance) => {
      given.onReport();
      if (!shardWatch.suspect(instance)) return;
      computeWatch.suspect(instance);
      inDoubtWatch.suspect(instance);
      proxyWatch.suspect(instance);
    },
    onNews: (instance) => {
      given.onReport();
      if (shardWatch.checkSoon(instance)) computeWatch.checkSoon(instance);
    },
  });
  return {
    shardWatch,
    metadataWatch: shardWatch.of(metadataShardId),
    computeWatch,
    inDoubtWatch,
    proxyWatch,
    agentWatch,
    certificates,
  };
}
