import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { someNames } from '../../../core/definitions.ts';
import {
  membershipObstacle,
  membershipStatement,
  roleStatements,
  type SourceRoles,
} from '../definitions/roles.ts';
import { readTargetRoles, type TargetSession } from './target-session.ts';

/** @throws KlusterError import_definition_refused */
export async function mustRun(
  session: TargetSession,
  object: string,
  statements: readonly string[],
  searchPath = '',
): Promise<void> {
  const refusal = await session.attempt(statements, searchPath);
  if (refusal === null) return;
  const text = [refusal.problem, refusal.hint].filter((part) => part !== undefined).join(' ');
  throw new KlusterError('import_definition_refused', `the cluster refuses ${object}: ${text}`, {
    userValues: refusal.userValues,
  });
}

export interface RoleRequest {
  readonly roles: SourceRoles;
  readonly newRoles: readonly string[];
  /** The one with which the import logs in to the source. */
  readonly password: string;
  readonly administrator: string | null;
}

/** Creates the roles that are missing. Those that the cluster had before stay as they are. */
export async function defineRoles(session: TargetSession, request: RoleRequest): Promise<void> {
  const { roles, password, administrator } = request;
  const before = await readTargetRoles(session);
  // Another import may have taken roles away that the check has seen.
  const missing = roles.roles.filter(({ name }) => !before.roles.has(name));
  const newRoles = new Set([...request.newRoles, ...missing.map(({ name }) => name)]);
  for (const role of missing) await mustRun(session, `role ${role.name}`, roleStatements(role, password));
  const target = await readTargetRoles(session);
  const grants = roles.memberships
    .filter(({ role, member }) => (newRoles.has(role) || newRoles.has(member)) && target.roles.has(member))
    .filter(
      (membership) => target.roles.has(membership.role) && membershipObstacle(membership, target) === null,
    )
    .map((membership) => membershipStatement(membership, target));
  if (grants.length > 0) await mustRun(session, 'the memberships of roles', grants);
  if (administrator === null || !target.roles.has(administrator)) return;
  // As if the user of the cluster had created the roles. Otherwise nobody could give them passwords.
  for (const role of [...newRoles].filter((name) => target.roles.has(name))) {
    const circles = await session.rows("SELECT WHERE pg_has_role($1::name, $2::name, 'MEMBER')", [
      role,
      administrator,
    ]);
    if (circles.length > 0) continue;
    const grant = `GRANT ${quoteIdentifier(role)} TO ${quoteIdentifier(administrator)} WITH ADMIN OPTION`;
    await mustRun(session, `role ${role}`, [grant]);
  }
}

/**
 * Drops all these roles or none. If another database of the same source uses one, it also needs the members of this role, on
 * which nothing depends. Returns warnings.
 */
export async function dropRoles(
  session: TargetSession,
  names: readonly string[],
): Promise<readonly string[]> {
  const { roles } = await readTargetRoles(session);
  const present = names.filter((one) => roles.get(one) === false);
  if (present.length === 0) return [];
  const refusal = await session.attempt([`DROP ROLE IF EXISTS ${present.map(quoteIdentifier).join(', ')}`]);
  return refusal === null ? [] : [`The roles ${someNames(present)} stay in the cluster. ${refusal.problem}`];
}
