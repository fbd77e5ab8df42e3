import type { ManagersJson, MetadataNodeJson } from '../../base/core/api/rest-types.ts';
import { metadataShardId } from '../../base/core/ids.ts';
import { sameAddress, type HostPort } from '../../base/core/model.ts';
import { metadataMode } from '../catalog/nodes/metadata-cluster.ts';
import { metadataNode } from '../catalog/nodes/metadata-record.ts';
import type { Services } from '../jobs/services.ts';
import { agentReports } from './agent-reports.ts';
import { managersNow, mayFail } from './managers-now.ts';
import { metadataNow } from './metadata-now.ts';
import { answeredLast, shownStatus } from './node-status.ts';
import { emptyReplica } from '../../base/core/health.ts';

/** The process of a metadata server that this manager supervises without an agent. */
type OwnPid = (at: HostPort) => number | null;

async function metadataServers(
  services: Services,
  ownPid: OwnPid,
  signal: AbortSignal,
): Promise<{ readonly mode: string; readonly nodes: readonly MetadataNodeJson[] }> {
  const record = await services.catalog.metadataCluster.read(signal);
  if (record === undefined) {
    const { mode, nodes } = await metadataNow(services, signal);
    // The only server has just answered.
    const known = nodes.map(({ hostaddr, port, memberState: role }) => ({ hostaddr, port, role }));
    return { mode, nodes: known.map((node) => ({ ...node, status: 'active', pid: ownPid(node) })) };
  }
  const recorded = record.nodes.map(metadataNode);
  const reports = await agentReports(services, recorded, signal);
  const nodes = recorded.map((node): MetadataNodeJson => {
    const { hostaddr, port, memberState: role } = node;
    const report = reports.get(hostaddr);
    const instance = report && ([...report.values()].find((known) => sameAddress(known, node)) ?? null);
    const { status } = shownStatus(node.status, { instance, answers: answeredLast(services, node) });
    return { hostaddr, port, role, status, pid: instance?.pid ?? ownPid(node) };
  });
  return { mode: metadataMode(record), nodes };
}

/** The managers and the metadata servers. Only the agents of metadata servers are asked. */
export async function managementNow(
  services: Services,
  ownPid: OwnPid,
  signal: AbortSignal,
): Promise<ManagersJson> {
  const [{ mode, nodes }, managers] = await Promise.all([
    metadataServers(services, ownPid, signal),
    managersNow(services),
  ]);
  const last = services.shards.lastDiagnosis(metadataShardId);
  const diagnosis = last?.state === 'healthy' ? (emptyReplica(nodes) ?? last) : last;
  return {
    managers,
    may_fail: mayFail(managers, nodes),
    metadata: { mode, state: diagnosis?.state ?? null, reason: diagnosis?.reason ?? null, nodes },
  };
}
