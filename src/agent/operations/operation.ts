import type { Static, TSchema } from 'typebox';
import type { OperationProgress } from '../../base/core/agent-protocol.ts';
import type { Json } from '../../base/core/json.ts';
import type { Instances } from '../instances/instances.ts';
import { parseBody } from '../bodies.ts';

export type Listener = (message: unknown) => Promise<Json>;

/** Everything that an operation can use. */
export interface OperationContext {
  readonly key: string;
  /** Aborted when the operation is deleted, and when the agent ends; the next agent starts it again. */
  readonly signal: AbortSignal;
  readonly instances: Instances;
  /** Decrypts parts of the request. */
  readonly secret: string;
  readonly report: (progress: OperationProgress) => void;
  /** The last value of `keep` from an earlier run; null if there is none. */
  readonly notes: Json;
  /** Stores data on disk with which a later run can continue. */
  readonly keep: (notes: Json) => Promise<void>;
  /** Resolves when the running clean-ups of other operations have freed their disk space, or after ten minutes. */
  readonly cleanedUp: () => Promise<void>;
  /** Sets the function that answers messages while the operation runs. */
  readonly listen: (listener: Listener) => void;
  /** Of the agent. Only the agent's user can change it. */
  readonly stateDirectory: string;
}

/** A kind of work that takes longer than a request. */
export interface OperationKind {
  readonly name: string;
  /** @throws KlusterError invalid_parameters */
  check(request: unknown): void;
  /** Operations with the same subject run in sequence. Null: the operation never waits for others. */
  subject(request: unknown): string | null;
  /**
   * Runs the operation. It may be interrupted at any moment; a repeated call with the same request must
   * continue.
   */
  run(context: OperationContext, request: unknown): Promise<Json>;
  /**
   * Removes what the operation keeps for a repeated run. It is called after the result has been answered, and when an
   * operation without a result is deleted. Null if the kind keeps nothing.
   */
  readonly cleanUp: ((instances: Instances, request: unknown) => Promise<void>) | null;
}

export function defineOperation<Request extends TSchema>(kind: {
  readonly name: string;
  readonly request: Request;
  subject(request: Static<Request>): string | null;
  run(context: OperationContext, request: Static<Request>): Promise<Json>;
  readonly cleanUp?: (instances: Instances, request: Static<Request>) => Promise<void>;
}): OperationKind {
  const { name, request: schema, cleanUp } = kind;
  return {
    name,
    check: (request) => void parseBody(schema, request),
    subject: (request) => kind.subject(parseBody(schema, request)),
    run: (context, request) => kind.run(context, parseBody(schema, request)),
    cleanUp:
      cleanUp === undefined ? null : (instances, request) => cleanUp(instances, parseBody(schema, request)),
  };
}
