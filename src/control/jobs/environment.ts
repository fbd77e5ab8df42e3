import type { Logger } from 'pino';
import type { MetadataDatabase } from '../catalog/database/database.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { FaultPoint } from './fault-points.ts';
import type { JobEvent } from './job-event.ts';
import type { KeyedMutex } from './keyed-mutex.ts';
import type { JobView } from './mission.ts';
import type { RetryPolicy } from './plan.ts';

/** A change of a job, with its new events. */
export interface JobChange {
  readonly job: JobView;
  readonly locks: readonly string[];
  readonly events: readonly JobEvent[];
}

/** Takes a line about a machine for the log of the job. */
export type MachineReport = (hostaddr: string, text: string) => void;

/** Everything that running jobs share with their engine. */
export interface JobEnvironment<Services> {
  readonly database: MetadataDatabase;
  readonly services: Services;
  /** The services for one step. They report what machines do for it. */
  readonly servicesFor: (report: MachineReport) => Services;
  /** Decrypts the parameters of jobs. */
  readonly secret: string;
  readonly logger: Logger;
  readonly faultPoint: FaultPoint;
  /**
   * See `preparesUnder` of a mission. A lock in memory is enough, because an earlier leader can no longer
   * store anything.
   */
  readonly preparations: KeyedMutex;
  /** For steps after the point of no return. */
  readonly forwardOnlyRetry: RetryPolicy;
  /**
   * Aborted with an Interrupted as reason when steps must stop: the engine stops, or another manager leads.
   */
  readonly stopping: AbortSignal;
  /** Aborted when nothing may be written any more. */
  readonly closed: AbortSignal;
  /** Called after each stored change of a job. */
  onChange(change: JobChange): void;
  /** Call it at the first sign that another manager leads. */
  loseLeadership(sign: unknown): void;
}

/** Whether an agent or the metadata database refused a call because it knows a newer leader. */
export function isStaleEpoch(error: unknown): error is KlusterError {
  return error instanceof KlusterError && error.kind === 'stale_epoch';
}

/**
 * A job was interrupted but has not ended: the engine was stopped, or this manager no longer leads. The
 * stored job is resumed by the next leader.
 */
export class Interrupted extends Error {
  override readonly name = 'Interrupted';
  readonly why: 'stopped' | 'lost_leadership';

  constructor(why: 'stopped' | 'lost_leadership') {
    super(
      why === 'stopped'
        ? 'the manager is being stopped, or its lead has ended'
        : 'this manager is no longer the leader',
    );
    this.why = why;
  }
}
