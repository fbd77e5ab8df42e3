/**
 * For the manager, which runs its own metadata server: an agent without HTTP, in the process
 * of its user.
 */
import { join } from 'node:path';
import type { Logger } from 'pino';
import type { OperationHost } from '../base/client/agent-operation.ts';
import type { AgentFeature } from './feature.ts';
import { readMemory } from './machine-load.ts';
import { existingPathSpaces } from './path-space.ts';
import { certificateWatch } from './trust/certificate-watch.ts';
import { Instances, type InstancesOptions } from './instances/instances.ts';
import { Operations } from './operations/operations.ts';
import { ServerRoutine } from './server-routine.ts';
import type { AgentDescription, MachineRoom } from '../base/core/agent-protocol.ts';

export type LocalServers = Pick<
  Instances,
  'create' | 'find' | 'letGo' | 'list' | 'recordOf' | 'remove' | 'setAccounts' | 'startAt' | 'subscribe'
>;

export interface EmbeddedAgent {
  readonly servers: LocalServers;
  readonly certificate: Instances['engines']['certificate'];
  engines(): Promise<AgentDescription['engines']>;
  machine(): Promise<MachineRoom>;
  /** Returns when all servers that answer use the installed certificate. */
  useCertificate(): Promise<void>;
  /** Call it once, when the servers run: interrupted operations continue at once. */
  openOperations(features: readonly AgentFeature[]): Promise<Omit<OperationHost, 'seal' | 'unseal'>>;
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
    engines: () => instances.engines.versions(instances.list()),
    machine: async () => ({
      ...(await readMemory()),
      paths: await existingPathSpaces(instances.baseDirectories),
    }),
    useCertificate: () => watch.check(),
    async openOperations(features) {
      const operations = await Operations.open({
        directory: join(stateDirectory, 'operations'),
        kinds: features.flatMap((feature) => feature.operations),
        instances,
        secret,
        logger,
      });
      const routines = features
        .flatMap((feature) => feature.routines ?? [])
        .map((work) => new ServerRoutine(work, instances, logger));
      closeOperations = async () => {
        for (const routine of routines) await routine.stop();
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
