import type { IncomingMessage } from 'node:http';
import type { JoinAnswer, JoinRequest } from '../../base/core/api/join-exchange.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { Caller } from './access.ts';
import type { JobDefinition } from './job-types.ts';

/** Whether this manager leads. */
export interface Leadership {
  isLeader(): boolean;
}

/** The other managers of the installation. */
export interface OtherManagers {
  /** False if this is the only manager. */
  readonly exist: boolean;
  hasLeader(): Promise<boolean>;
  /** The original caller, if another manager has checked the request and forwarded it. */
  callerOf(request: IncomingMessage): Caller | undefined;
  /**
   * Forwards a request to the leader and returns its answer.
   * @throws KlusterError not_leader, manager_unreachable
   */
  ask(
    request: {
      readonly method: string;
      readonly path: string;
      readonly headers: Readonly<Record<string, string | readonly string[]>>;
      readonly content: Uint8Array;
      readonly isRepeatable: boolean;
      readonly caller: Caller;
    },
    options: { readonly wasRefused: (answer: IncomingMessage) => boolean; readonly signal: AbortSignal },
  ): Promise<IncomingMessage>;
}

/** How other machines come into the installation. */
export interface ManagerInvitations {
  /** The text of a new one, for a machine that will run a manager. */
  invite(): Promise<string>;
  /** The keys of a machine that will run an agent only. */
  inviteMachine(hostaddr: string): Promise<string>;
  /** @throws KlusterError invitation_refused */
  accept(request: JoinRequest): Promise<JoinAnswer>;
}

export function requireLeader(leadership: Leadership, action: string): void {
  if (leadership.isLeader()) return;
  throw new KlusterError('not_leader', `This manager is not the leader, so it cannot ${action}`);
}

/** Job types that only read are answered by every manager. */
export function requireLeaderFor<Services>(
  definition: JobDefinition<Services>,
  leadership: Leadership,
): void {
  if (definition.kind === 'mission') requireLeader(leadership, `take the job ${definition.mission.jobType}`);
  else if (definition.job.changes) requireLeader(leadership, `do ${definition.job.jobType}`);
}
