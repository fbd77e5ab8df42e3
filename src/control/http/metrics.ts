import type { FastifyInstance } from 'fastify';
import { Counter, Gauge, Histogram, Registry, collectDefaultMetrics } from 'prom-client';
import type { KnownClusterJson } from '../../base/core/api/topology-json.ts';
import { callerGone } from './caller-gone.ts';
import { visibleTopology } from './cluster-limits.ts';
import type { ServerOptions } from './options.ts';

/** In ms; a scrape waits this long for the metadata database. */
const countDeadlineMs = 2000;

/** Without the values of other clusters, and of the rest of the installation. */
function ofClusters(text: string, clusters: readonly Pick<KnownClusterJson, 'cluster_name'>[]): string {
  const names = new Set<string | undefined>(clusters.map(({ cluster_name: name }) => name));
  const isShown = (line: string): boolean =>
    line === '' || line.startsWith('#') || names.has(/[{,]cluster="([^"]*)"/.exec(line)?.[1]);
  return text.split('\n').filter(isShown).join('\n');
}

/** `/metrics` for Prometheus. Metrics of the process and the event loop start with `kluster_`. */
export function addMetrics<Services>(app: FastifyInstance, server: ServerOptions<Services>): void {
  const registry = new Registry();
  collectDefaultMetrics({ register: registry, prefix: 'kluster_' });
  const durations = new Histogram({
    name: 'kluster_http_request_duration_seconds',
    help: 'Time from the request line to the end of the reply',
    labelNames: ['method', 'route', 'status'],
    buckets: [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10],
    registers: [registry],
  });
  const unreadable = new Counter({
    name: 'kluster_metrics_metadata_failures_total',
    help: 'Scrapes that could not count the jobs because the metadata database did not answer',
    registers: [registry],
  });
  for (const metric of server.metrics ?? []) registry.registerMetric(metric);
  registry.registerMetric(
    new Gauge({
      name: 'kluster_jobs',
      help: 'Jobs by type and status',
      labelNames: ['job_type', 'status'],
      registers: [],
      async collect() {
        try {
          const counts = await server.countJobs(AbortSignal.timeout(countDeadlineMs));
          this.reset();
          for (const { jobType, status, count } of counts) {
            this.set({ job_type: jobType, status }, count);
          }
        } catch (error) {
          this.reset();
          unreadable.inc();
          server.logger.warn({ err: error }, 'the jobs cannot be counted for /metrics');
        }
      },
    }),
  );
  app.addHook('onResponse', (request, reply, done) => {
    const labels = {
      method: request.method,
      route: request.routeOptions.url ?? 'none',
      status: String(reply.statusCode),
    };
    durations.observe(labels, reply.elapsedTime / 1000);
    done();
  });
  app.get(
    '/metrics',
    {
      // Prometheus runs as a different user, and the metrics contain no data of applications.
      config: { public: 'unless tokens', clusterTokens: true },
      schema: { tags: ['operation'], summary: 'Metrics for Prometheus' },
    },
    async ({ caller }, reply) => {
      reply.header('content-type', registry.contentType);
      const text = await registry.metrics();
      if (caller.clusters === undefined) return text;
      const topology = await server.events.topology(callerGone(reply));
      return ofClusters(text, visibleTopology(caller, topology).clusters);
    },
  );
  app.addHook('onClose', (_instance, done) => {
    registry.clear();
    done();
  });
}
