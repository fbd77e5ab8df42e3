import type { FastifyInstance } from 'fastify';
import { metricsContentType, metricsText, type Metric } from '../../base/core/metrics.ts';
import type { Instances } from '../instances/instances.ts';
import type { MetricAccess } from './metric-access.ts';
import type { MachineMetrics } from './machine-metrics.ts';

export const metricsPath = '/metrics';

export interface MetricRouteOptions {
  readonly instances: Instances;
  readonly access: MetricAccess;
  readonly machine: MachineMetrics;
  readonly hostaddr: string;
  readonly stateDirectory: string;
}

function instanceMetrics(instances: Instances): readonly Metric[] {
  const views = instances.list();
  const metric = (name: string, help: string, value: (view: (typeof views)[number]) => number): Metric => ({
    name,
    help,
    type: 'gauge',
    samples: views.map((view) => ({
      labels: {
        cluster: view.labels['cluster'] ?? '',
        engine: view.engine,
        node: `${view.hostaddr}:${String(view.port)}`,
      },
      value: value(view),
    })),
  });
  return [
    metric('kluster_instance_running', '1 while the process of the engine runs and is ready', (view) =>
      Number(view.state === 'running'),
    ),
    metric(
      'kluster_instance_restarts',
      'Automatic restarts since the last explicit start',
      (view) => view.restarts,
    ),
  ];
}

/** Serves the metrics of the machine on the agent's own port. These requests need no signature. */
export function addMetricRoutes(server: FastifyInstance, options: MetricRouteOptions): void {
  const { instances, access, machine, hostaddr, stateDirectory } = options;
  server.get(metricsPath, async ({ raw }, reply) => {
    access.check(raw);
    const metrics = await machine.read([stateDirectory, ...instances.baseDirectories]);
    reply.header('content-type', metricsContentType);
    return metricsText([...metrics, ...instanceMetrics(instances)], { machine: hostaddr });
  });
}
