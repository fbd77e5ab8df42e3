import type { FastifyRequest } from 'fastify';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { includesRole, type Role } from '../../base/core/api/roles.ts';
import type { JobDefinition } from './job-types.ts';

/**
 * `action` completes "cannot …" in the message.
 * @throws KlusterError forbidden
 */
export function requireRole({ caller }: FastifyRequest, needed: Role, action: string): void {
  if (includesRole(caller.role, needed)) return;
  throw new KlusterError(
    'forbidden',
    `${caller.name} has the role ${caller.role} and cannot ${action}: this needs the role ${needed}`,
  );
}

/** Viewers can use job types that only read. */
export function requireRoleFor<Services>(request: FastifyRequest, definition: JobDefinition<Services>): void {
  if (definition.kind === 'mission') requireRole(request, 'operator', `submit ${definition.mission.jobType}`);
  else if (definition.job.changes) requireRole(request, 'operator', `do ${definition.job.jobType}`);
}
