import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import type { JsonObject } from '../../base/core/json.ts';
import { parseBody } from '../bodies.ts';
import type { Operations } from './operations.ts';

interface WithKey {
  Params: { key: string };
}

const Body = Type.Object({
  kind: Type.String({ maxLength: 64 }),
  request: Type.Unsafe<JsonObject>(Type.Object({})),
});

const Query = Type.Object({ waitMs: Type.Optional(Type.String({ pattern: '^\\d{1,4}$' })) });

/** In bytes. The request of an import describes all tables of a database. */
const bodyLimit = 16 * 1024 * 1024;

export function addOperationRoutes(server: FastifyInstance, operations: Operations): void {
  server.put<WithKey>('/v1/operations/:key', { bodyLimit }, async ({ params, body }) =>
    operations.begin(params.key, parseBody(Body, body)),
  );
  server.get<WithKey>('/v1/operations/:key', async ({ params, query }) =>
    operations.view(params.key, Number(parseBody(Query, query).waitMs ?? 0)),
  );
  server.post<WithKey>('/v1/operations/:key/messages', async ({ params, body }) => ({
    answer: await operations.tell(params.key, body),
  }));
  server.delete<WithKey>('/v1/operations/:key', async ({ params }) => {
    await operations.remove(params.key);
    return {};
  });
}
