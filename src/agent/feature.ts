import type { FastifyInstance } from 'fastify';
import type { OperationKind } from './operations/operation.ts';
import type { RoutineWork } from './server-routine.ts';

/** What a feature adds to agents. */
export interface AgentFeature {
  readonly operations: readonly OperationKind[];
  /** Regular work for each server of the machine. */
  readonly routines?: readonly RoutineWork[];
  /** `secret` opens what managers have sealed for this machine. */
  readonly routes?: readonly ((server: FastifyInstance, secret: string) => void)[];
}
