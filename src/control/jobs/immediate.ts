import type Type from 'typebox';
import type { JsonObject } from '../../base/core/json.ts';
import type { Touched } from '../../base/core/parameters/references.ts';

/** A job type that answers at once, without a job: all queries and a few small changes. */
export interface ImmediateJob<Services, Paras extends Type.TObject = Type.TObject> {
  readonly jobType: string;
  readonly aliases: readonly string[];
  readonly summary: string;
  readonly paras: Paras;
  readonly example: JsonObject;
  /**
   * Whether it changes anything. Then it uses POST instead of GET in REST, and is written to the audit log.
   */
  readonly changes: boolean;
  readonly touches: Touched;
  /**
   * The attachment of the reply.
   * @throws KlusterError if there is none
   */
  answer(services: Services, paras: Type.Static<Paras>, signal: AbortSignal): Promise<JsonObject | null>;
}

export function defineImmediateJob<Services>() {
  return <Paras extends Type.TObject>(job: ImmediateJob<Services, Paras>): ImmediateJob<Services, Paras> =>
    job;
}
