import Type from 'typebox';
import Value from 'typebox/value';
import type { OperationView } from '../../base/core/agent-protocol.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../base/core/json.ts';
import type { MetadataHost } from '../jobs/services.ts';

/** In ms; the leader does not wait longer for the answer. */
const renewalMs = 10_000;

/** Requests of the leader to the manager that runs the only metadata server. */
const hostCall = Type.Union([
  Type.Object({
    does: Type.Literal('begin'),
    key: Type.String(),
    kind: Type.String(),
    request: Type.Unsafe<JsonObject>(Type.Object({})),
  }),
  Type.Object({ does: Type.Literal('look'), key: Type.String() }),
  Type.Object({ does: Type.Literal('remove'), key: Type.String() }),
  Type.Object({ does: Type.Literal('workshop') }),
  Type.Object({ does: Type.Literal('record') }),
  Type.Object({ does: Type.Literal('let go') }),
  Type.Object({ does: Type.Literal('renew certificate') }),
  Type.Object({ does: Type.Literal('describe') }),
  Type.Object({ does: Type.Literal('change version'), version: Type.String() }),
]);
export type HostCall = Type.Static<typeof hostCall>;

/** Answers a request of the leader with the local metadata server. */
export async function serveHost(
  host: MetadataHost,
  body: unknown,
): Promise<OperationView | JsonObject | Awaited<ReturnType<MetadataHost['server']>> | string | null> {
  if (!Value.Check(hostCall, body))
    throw new KlusterError('bad_request', 'managers do not know this request');
  switch (body.does) {
    case 'begin':
      return host.operations.beginOperation(body.key, { kind: body.kind, request: body.request });
    case 'look':
      return host.operations.operation(body.key);
    case 'remove':
      await host.operations.removeOperation(body.key);
      return null;
    case 'workshop':
      return host.workshop();
    case 'record':
      return host.instanceRecord();
    case 'let go':
      await host.letGo();
      return null;
    case 'describe':
      return host.server();
    case 'change version':
      await host.changeVersion(body.version);
      return null;
    case 'renew certificate':
      await host.renewCertificate(AbortSignal.timeout(renewalMs));
      return null;
  }
}
