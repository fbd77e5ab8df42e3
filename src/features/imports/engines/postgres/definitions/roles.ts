import Type, { type Static } from 'typebox';
import { quoteIdentifier, quoteText } from '../../../../../base/engines/postgres/quote.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { scramVerifier } from '../../../../../base/engines/postgres/scram.ts';
import { isImportName, newerColumn, typedRows } from './catalog-query.ts';
import type { SourceCatalogs } from './read-definitions.ts';

const TextOrNull = Type.Union([Type.String(), Type.Null()]);

const Role = Type.Object({
  name: Type.String(),
  canLogin: Type.Boolean(),
  inherits: Type.Boolean(),
  isSuperuser: Type.Boolean(),
  /** The other attributes, as in CREATE ROLE. */
  attributes: Type.String(),
  comment: TextOrNull,
  /** initdb or a hosted service has made it. */
  isBuiltIn: Type.Boolean(),
  /** The import logs in with it. */
  isOwn: Type.Boolean(),
  /** An object of this database names it. */
  isUsed: Type.Boolean(),
  /** Null: none, or not readable. */
  verifier: TextOrNull,
});
export type Role = Static<typeof Role>;

const Membership = Type.Object({
  role: Type.String(),
  member: Type.String(),
  isAdmin: Type.Boolean(),
  inherits: Type.Boolean(),
  canSet: Type.Boolean(),
  /** It needs the options that memberships have since PostgreSQL 16. */
  hasOptions: Type.Boolean(),
});
export type Membership = Static<typeof Membership>;

export interface SourceRoles {
  /** Those that the cluster needs. */
  readonly roles: readonly Role[];
  /** Their memberships in each other and in predefined roles. */
  readonly memberships: readonly Membership[];
  /** Those of the server itself, which nothing needs. */
  readonly skipped: readonly string[];
  readonly arePasswordsReadable: boolean;
}

/** The roles of Amazon RDS, Cloud SQL, AlloyDB, Azure, Neon, Aiven and DigitalOcean. */
const serviceRoles =
  '^(rds_|rds(admin|repladmin|topmgr|writeforwarduser)$|cloudsql|alloydb|azure_|azuresu$|neon_superuser$|cloud_admin$|_aiven|_do(admin_|db))';
const bootstrapSuperuser = 10;

const roles = (verifier: string): string => `
  SELECT rolname AS name, rolcanlogin AS "canLogin", rolinherit AS inherits, rolsuper AS "isSuperuser",
         concat_ws(' ', CASE WHEN rolcreatedb THEN 'CREATEDB' END, CASE WHEN rolcreaterole THEN 'CREATEROLE' END,
                   CASE WHEN rolbypassrls THEN 'BYPASSRLS' END, 'CONNECTION LIMIT ' || rolconnlimit,
                   'VALID UNTIL ' || quote_literal(rolvaliduntil)) AS attributes,
         shobj_description(r.oid, 'pg_authid') AS comment, ${verifier} AS verifier, rolname = session_user AS "isOwn",
         rolname <> session_user AND (r.oid = ${String(bootstrapSuperuser)} OR rolname ~ '${serviceRoles}') AS "isBuiltIn",
         EXISTS (SELECT FROM pg_policy WHERE r.oid = ANY (polroles))
         OR r.oid IN (SELECT lomowner FROM pg_largeobject_metadata
                      UNION SELECT (aclexplode(nullif(lomacl, '{}'))).grantee FROM pg_largeobject_metadata) AS "isUsed"
    FROM pg_roles r WHERE rolname !~ '^pg_' AND NOT ${isImportName('rolname')} ORDER BY rolname`;

/** Since PostgreSQL 16 a membership has a row for each grantor. */
const memberships = `
  SELECT *, NOT "canSet" OR inherits <> usual AS "hasOptions" FROM (
    SELECT pg_get_userbyid(m.roleid) AS role, r.rolname AS member, r.rolinherit AS usual, bool_or(m.admin_option) AS "isAdmin",
           bool_or(coalesce(${newerColumn('m', 'inherit_option')}::bool, r.rolinherit)) AS inherits,
           bool_or(coalesce(${newerColumn('m', 'set_option')}::bool, true)) AS "canSet"
      FROM pg_auth_members m JOIN pg_roles r ON r.oid = m.member GROUP BY 1, 2, 3) AS merged ORDER BY role, member`;

/** pg_shdepend does not name the first superuser, so the privileges themselves say which roles are used. */
function namedRoles({ rights, defaultRights }: SourceCatalogs): ReadonlySet<string | null> {
  return new Set([
    ...rights.map(({ owner }) => owner),
    ...defaultRights.map(({ role }) => role),
    ...[...rights, ...defaultRights].flatMap(({ grants }) => grants.map(({ grantee }) => grantee)),
  ]);
}

export async function readRoles(source: SqlSession, catalogs: SourceCatalogs): Promise<SourceRoles> {
  const [access] = await source.rows(
    "SELECT has_column_privilege('pg_catalog.pg_authid', 'rolpassword', 'SELECT') AS granted",
  );
  const arePasswordsReadable = access?.['granted'] === true;
  const verifier = arePasswordsReadable ? '(SELECT rolpassword FROM pg_authid WHERE oid = r.oid)' : 'NULL';
  const all = await typedRows(source, Role, roles(verifier));
  const named = namedRoles(catalogs);
  for (const role of all) role.isUsed ||= named.has(role.name);
  const needed = all.filter(({ isBuiltIn, isUsed }) => isUsed || !isBuiltIn);
  const names = new Set(needed.map(({ name }) => name));
  return {
    roles: needed,
    memberships: (await typedRows(source, Membership, memberships)).filter(
      ({ role, member }) => names.has(member) && (names.has(role) || role.startsWith('pg_')),
    ),
    skipped: all.map(({ name }) => name).filter((name) => !names.has(name)),
    arePasswordsReadable,
  };
}

/** Compute nodes accept only SCRAM. A built-in role is needed as an owner or grantee, not for logins. */
export const hasUsableVerifier = (role: Role): boolean =>
  !role.isBuiltIn && role.verifier?.startsWith('SCRAM-SHA-256$') === true;

/** Never a superuser: those of a cluster are Kluster's own. `ownPassword`: the one with which the import logs in. */
export function roleStatements(role: Role, ownPassword: string): readonly string[] {
  const name = quoteIdentifier(role.name);
  // Clients apply SASLprep, which is NFKC for ordinary characters.
  const known = role.isOwn && ownPassword !== '' ? scramVerifier(ownPassword.normalize('NFKC')) : null;
  const verifier = hasUsableVerifier(role) ? role.verifier : known;
  const attributes = [
    role.canLogin && !role.isBuiltIn ? 'LOGIN' : 'NOLOGIN',
    role.inherits ? 'INHERIT' : 'NOINHERIT',
    role.attributes,
    verifier === null ? '' : `PASSWORD ${quoteText(verifier)}`,
  ];
  return [
    `CREATE ROLE ${name} ${attributes.join(' ')}`,
    ...(role.comment === null ? [] : [`COMMENT ON ROLE ${name} IS ${quoteText(role.comment)}`]),
  ];
}

/** What the cluster has. */
export interface TargetRoles {
  readonly version: number;
  /** All roles, also predefined ones, and whether they are superusers. */
  readonly roles: ReadonlyMap<string, boolean>;
}

const optionsVersion = 160_000;
const serverAccess = /^pg_(?:execute_server_program|read_server_files|write_server_files)$/u;

/** Why a membership is not granted in the cluster; null if it is. */
export function membershipObstacle(membership: Membership, target: TargetRoles): string | null {
  const { role, member, inherits, canSet } = membership;
  if (target.roles.get(role) === true || target.roles.get(member) === true)
    return 'It names a superuser of the cluster.';
  if (serverAccess.test(role)) return 'Only superusers may use the files and programs of a compute node.';
  if (role.startsWith('pg_') && !target.roles.has(role))
    return 'The PostgreSQL of the cluster does not have this role.';
  if (target.version < optionsVersion && !inherits && !canSet)
    return 'It only lets the member manage the role. Before PostgreSQL 16 the member would get its privileges too.';
  return null;
}

export const losesOptions = ({ hasOptions }: Membership, target: TargetRoles): boolean =>
  hasOptions && target.version < optionsVersion;

export function membershipStatement(membership: Membership, target: TargetRoles): string {
  const { role, member, isAdmin, inherits, canSet } = membership;
  const grant = `GRANT ${quoteIdentifier(role)} TO ${quoteIdentifier(member)}`;
  if (target.version < optionsVersion) return isAdmin ? `${grant} WITH ADMIN OPTION` : grant;
  return `${grant} WITH ADMIN ${String(isAdmin)}, INHERIT ${String(inherits)}, SET ${String(canSet)}`;
}
