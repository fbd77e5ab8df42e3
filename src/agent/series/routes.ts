import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { recordMs } from '../../base/core/figures.ts';
import { parseBody } from '../bodies.ts';
import type { LiveFigures } from './live-figures.ts';
import type { SeriesRecorder } from './recorder.ts';

const Body = Type.Object({
  of: Type.Array(Type.String({ maxLength: 64 }), { maxItems: 1000 }),
  from: Type.Integer({ minimum: 0, multipleOf: recordMs }),
  stepMs: Type.Integer({ minimum: recordMs, multipleOf: recordMs }),
  points: Type.Integer({ minimum: 1, maximum: 2000 }),
  figures: Type.Array(Type.String({ maxLength: 64 }), { maxItems: 100 }),
});

const LiveBody = Type.Pick(Body, ['of']);

export function addSeriesRoutes(
  server: FastifyInstance,
  { recorder, live }: { readonly recorder: SeriesRecorder; readonly live: LiveFigures },
): void {
  server.post('/v1/series', async ({ body }) => ({ series: await recorder.read(parseBody(Body, body)) }));
  server.post('/v1/series/live', async ({ body }) => ({
    series: await live.read(parseBody(LiveBody, body).of),
  }));
}
