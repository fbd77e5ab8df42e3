/**
 * The agent's only entry for the manager, which runs its own metadata server: an agent without HTTP, in the process
 * of its user.
 */
import { join } from 'node:path';
import type { Logger } from 'pino';
import { copyExpiry } from '../backups/agent/copy-expiry.ts';
import type { OperationHost } from '../client/agent-operation.ts';
import { certificateWatch } from '../trust/agent/certificate-watch.ts';
import { Instances, type InstancesOptions } from './instances/instances.ts';
import { operationKinds } from './operations/kinds.ts';
import type { OperationKind } from './operations/operation.ts';
import { Operations } from './operations/operations.ts';
import { ServerRoutine } from './server-routine.ts';
import type { AgentDescription } from '../core/agent-protocol.ts';

// For operations that need the catalog, which is above the agent.
export { withPastServer, type PastServer } from '../backups/agent/operations/past-server.ts';
export { defineOperation } from './operations/operation.ts';

// For diagnostics, which must also work while no agent runs.
export { localFiles } from './diagnostics/local-files.ts';

export type LocalServers = Pick<
  Instances,
  'create' | 'find' | 'letGo' | 'list' | 'recordOf' | 'remove' | 'setAccounts' | 'startAt' | 'subscribe'
>;

export interface EmbeddedAgent {
  readonly servers: LocalServers;
  readonly certificate: Instances['engines']['certificate'];
  engines(): Promise<AgentDescription['engines']>;
  /** Returns when all servers that answer use the installed certificate. */
  useCertificate(): Promise<void>;
  /** Call it once, when the servers run: interrupted operations continue at once. */
  openOperations(moreKinds: readonly OperationKind[]): Promise<Omit<OperationHost, 'seal' | 'unseal'>>;
  /** Ends the supervision; the servers keep running. */
  close(): Promise<void>;
}

export async function embedAgent(
  options: InstancesOptions & { readonly logger: Logger },
): Promise<EmbeddedAgent> {
  const { stateDirectory, secret, logger } = options;
  const instances = await Instances.open(options);
  const watch = new ServerRoutine(certificateWatch, instances, logger);
  let closeOperations: (() => Promise<void>) | undefined;
  return {
    servers: instances,
    certificate: instances.engines.certificate,
    engines: () => instances.engines.versions(),
    useCertificate: () => watch.check(),
    async openOperations(moreKinds) {
      const operations = await Operations.open({
        directory: join(stateDirectory, 'operations'),
        kinds: [...operationKinds, ...moreKinds],
        instances,
        secret,
        logger,
      });
      const expiry = new ServerRoutine(copyExpiry, instances, logger);
      closeOperations = async () => {
        await expiry.stop();
        await operations.close();
      };
      return {
        beginOperation: (key, request) => operations.begin(key, request),
        operation: (key, call) => operations.view(key, call?.waitMs),
        removeOperation: (key) => operations.remove(key),
      };
    },
    async close() {
      await closeOperations?.();
      await watch.stop();
      await instances.close();
    },
  };
}
