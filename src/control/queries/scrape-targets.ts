import { exporterPortOffset } from '../../base/core/exporter-port.ts';
import type { HostPort, MachineType, NodeStatus } from '../../base/core/model.ts';
import type { ScrapeTargetsJson } from '../../base/core/api/rest-types.ts';
import { urlHost } from '../../base/core/url-host.ts';
import { proxyKinds } from '../../base/engines/proxy-kinds.ts';
import type { Services } from '../jobs/services.ts';

const target = ({ hostaddr, port }: HostPort): string => `${urlHost(hostaddr)}:${String(port)}`;

const measuredProxies = proxyKinds.filter(({ hasMetrics }) => hasMetrics === true);

const isThere = ({ status }: { readonly status: NodeStatus }): boolean =>
  status !== 'creating' && status !== 'deleted';

const exporters = (
  nodes: readonly (HostPort & { readonly status: NodeStatus })[],
  machineType: MachineType,
): readonly string[] =>
  nodes
    .filter(isThere)
    .map(({ hostaddr, port }) => target({ hostaddr, port: port + exporterPortOffset[machineType] }));

/** All metrics endpoints, in the format that Prometheus reads from files and over HTTP. */
export async function scrapeTargets(
  { catalog, apiScheme }: Pick<Services, 'catalog' | 'apiScheme'>,
  signal: AbortSignal,
): Promise<ScrapeTargetsJson> {
  const found = await catalog.database.read(
    async (sql) => ({
      managers: await catalog.managers.list(sql),
      machines: await catalog.machines.list(sql),
      storageNodes: await catalog.storageNodes.list(sql),
      computeNodes: await catalog.computeNodes.list(sql),
      proxies: await catalog.proxies.list(sql),
    }),
    signal,
  );
  const agents = found.machines.map(({ hostaddr, agentPort }) => target({ hostaddr, port: agentPort }));
  const groups = {
    kluster: found.managers.map(target),
    node: [...new Set(agents)],
    mysql: exporters(found.storageNodes, 'storage'),
    postgres: exporters(found.computeNodes, 'computer'),
    ...Object.fromEntries(
      measuredProxies.map(({ engine, name }) => [
        engine,
        exporters(
          found.proxies.filter(({ kind }) => kind === name),
          'computer',
        ),
      ]),
    ),
  };
  return Object.entries(groups)
    .filter(([, targets]) => targets.length > 0)
    .map(([job, targets]) => ({
      targets,
      // Prometheus takes the scheme from this label. Only the managers have a certificate.
      labels: { job, ...(job === 'kluster' && apiScheme === 'https' && { __scheme__: apiScheme }) },
    }));
}
