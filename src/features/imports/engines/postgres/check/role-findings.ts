import type { Finding } from '../../../core/findings.ts';
import type { SourceDefinitions } from '../definitions/read-source.ts';
import { maintainVersion } from '../definitions/rights.ts';
import {
  hasUsableVerifier,
  losesOptions,
  membershipObstacle,
  type Membership,
  type Role,
  type TargetRoles,
} from '../definitions/roles.ts';

/** One finding for all these names; none without names. */
const about = (names: readonly string[], { problem, ...rest }: Omit<Finding, 'topic'>): readonly Finding[] =>
  names.length === 0 ? [] : [{ ...rest, topic: 'role', problem: `${problem} ${names.join(', ')}.` }];

const namesOf = (roles: readonly Role[]): readonly string[] => roles.map(({ name }) => name);
const shown = ({ role, member }: Membership): string => `${member} in ${role}`;

function ofRoles(
  { roles: all }: SourceDefinitions,
  target: TargetRoles,
  hasPassword: boolean,
): readonly Finding[] {
  const existing = all.roles.filter(({ name }) => target.roles.has(name));
  const created = all.roles.filter(({ name }) => !target.roles.has(name));
  const logins = created.filter((role) => role.canLogin && !role.isBuiltIn && !hasUsableVerifier(role));
  const why = all.arePasswordsReadable
    ? 'The source has no SCRAM verifier for them'
    : 'Only a superuser can read those of the source';
  return [
    ...about(namesOf(existing.filter(({ name }) => name.startsWith('kluster_'))), {
      severity: 'error',
      object: 'roles of Kluster',
      problem: 'The cluster uses these names for its own roles:',
      advice: 'Rename the roles on the source.',
    }),
    ...about(namesOf(existing), {
      severity: 'warning',
      object: 'roles that the cluster has already',
      problem:
        'They get the objects and privileges of their namesakes, and keep their passwords, attributes and memberships:',
      advice: 'Make sure that they stand for the same users.',
    }),
    ...about(namesOf(logins.filter(({ isOwn }) => !(isOwn && hasPassword))), {
      severity: 'warning',
      object: 'passwords',
      problem: `${why}, so these roles cannot log in to the cluster yet:`,
      advice:
        "Before the cut-over, run ALTER ROLE … PASSWORD '…' for each of them, as the user of the cluster in its database postgres.",
    }),
    ...about(namesOf(created.filter(({ isSuperuser, isBuiltIn }) => isSuperuser && !isBuiltIn)), {
      severity: 'warning',
      object: 'superusers',
      problem: 'They are ordinary roles in the cluster:',
      advice: 'On the source, grant them the privileges that they need on objects of other roles.',
    }),
    ...about(namesOf(created.filter(({ isBuiltIn }) => isBuiltIn)), {
      severity: 'warning',
      object: 'roles of the server',
      problem:
        'They have objects or privileges, so they are created, but as ordinary roles that cannot log in:',
      advice: 'If an application uses one, give it LOGIN and a password in the cluster.',
    }),
    ...about(all.skipped, {
      severity: 'note',
      object: 'roles of the server',
      problem: 'Nothing in the database names them, so they and their memberships are not copied:',
      advice: 'The cluster has its own administrators.',
    }),
  ];
}

function ofMemberships({ roles }: SourceDefinitions, target: TargetRoles): readonly Finding[] {
  const common = {
    severity: 'warning',
    object: 'memberships',
    advice: 'Check whether applications rely on them.',
  } as const;
  const groups = Map.groupBy(roles.memberships, (membership) => membershipObstacle(membership, target));
  return [...groups].flatMap(([obstacle, some]) =>
    obstacle === null
      ? about(some.filter((one) => losesOptions(one, target)).map(shown), {
          ...common,
          problem:
            'The PostgreSQL of the cluster has no options INHERIT and SET, so these become ordinary ones:',
        })
      : about(some.map(shown), { ...common, problem: `${obstacle} Not granted:` }),
  );
}

function ofPrivileges({ catalogs }: SourceDefinitions, target: TargetRoles): readonly Finding[] {
  const passedOn = catalogs.rights.filter(({ owner, grants }) =>
    grants.some(({ grantor }) => grantor !== owner),
  );
  const maintained = catalogs.rights.filter(({ owner, grants }) =>
    grants.some(({ privilege, grantee }) => privilege === 'MAINTAIN' && grantee !== owner),
  );
  return [
    ...about(
      passedOn.map(({ identity }) => identity),
      {
        severity: 'note',
        object: 'privileges that were passed on',
        problem: 'In the cluster the owner is their grantor:',
        advice: 'The owner can revoke them.',
      },
    ),
    ...about(target.version < maintainVersion ? maintained.map(({ identity }) => identity) : [], {
      severity: 'warning',
      object: 'privilege MAINTAIN',
      problem: 'The PostgreSQL of the cluster does not have it, so it is not granted on',
      advice: 'Run ANALYZE, REINDEX and REFRESH MATERIALIZED VIEW as the owner.',
    }),
  ];
}

/** `hasPassword`: the import knows the one of its own role. */
export const roleFindings = (
  read: SourceDefinitions,
  target: TargetRoles,
  hasPassword: boolean,
): readonly Finding[] => [
  ...ofRoles(read, target, hasPassword),
  ...ofMemberships(read, target),
  ...ofPrivileges(read, target),
];
