import type { FastifyInstance } from 'fastify';
import { callerGone } from '../caller-gone.ts';
import type { ServerOptions } from '../options.ts';
import * as schemas from './schemas.ts';

/** `/scrape-targets`: addresses of all metrics endpoints for Prometheus. */
export function addScrapeTargets<Services>(
  app: FastifyInstance,
  { topology }: ServerOptions<Services>,
): void {
  app.get(
    '/scrape-targets',
    {
      // Like the metrics, because Prometheus runs as a different user.
      config: { public: 'unless tokens' },
      schema: {
        tags: ['operation'],
        summary: 'All metrics endpoints, for http_sd_configs of Prometheus',
        response: { 200: schemas.scrapeTargets, ...schemas.errorResponses },
      },
    },
    (_request, reply) => topology.scrapeTargets(callerGone(reply)),
  );
}
