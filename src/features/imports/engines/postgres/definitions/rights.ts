import Type, { type Static } from 'typebox';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { inUserSchema } from './catalog-query.ts';

const Grant = Type.Object({
  /** Null: PUBLIC. */
  grantee: Type.Union([Type.String(), Type.Null()]),
  grantor: Type.String(),
  privilege: Type.String(),
  /** Quoted. */
  column: Type.Union([Type.String(), Type.Null()]),
  isGrantable: Type.Boolean(),
});
type Grant = Static<typeof Grant>;

/** The owner and the privileges of an object. */
export const Rights = Type.Object({
  id: Type.String(),
  /** The words for its kind in ALTER and in GRANT. */
  alterAs: Type.String(),
  grantAs: Type.Union([Type.String(), Type.Null()]),
  identity: Type.String(),
  owner: Type.String(),
  /** Its privileges were never changed, apart from those of columns. */
  isUsual: Type.Boolean(),
  ownerHasAll: Type.Boolean(),
  grants: Type.Array(Grant),
});
export type Rights = Static<typeof Rights>;

const grantsOf = (acl: string, column = 'NULL'): string =>
  `SELECT json_build_object('grantee', pg_get_userbyid(nullif(g.grantee, 0)), 'grantor', pg_get_userbyid(g.grantor),
            'privilege', g.privilege_type, 'column', ${column}, 'isGrantable', g.is_grantable) FROM aclexplode(nullif(${acl}, '{}')) AS g`;

const withoutPrivileges = (catalog: string, prefix: string, word: string): string =>
  `SELECT '${catalog}', oid, '${word}', NULL, ${prefix}owner, NULL, NULL FROM ${catalog} WHERE ${inUserSchema(`${prefix}namespace`)}`;

/** The sequence of an identity column has the owner of its table by itself; ALTER with the same owner does nothing. */
const owned = `
  SELECT 'pg_class' AS catalog, oid,
         CASE relkind WHEN 'S' THEN 'SEQUENCE' WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'TABLE' END AS "alterAs",
         CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END AS "grantAs", relowner AS owner, relacl AS acl,
         CASE relkind WHEN 'S' THEN 's' ELSE 'r' END AS letter
    FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'S') AND ${inUserSchema('relnamespace')}
  UNION ALL SELECT 'pg_namespace', oid, 'SCHEMA', 'SCHEMA', nspowner, coalesce(nspacl, acldefault('n', nspowner)), 'n'
    FROM pg_namespace WHERE ${inUserSchema('oid')}
  UNION ALL SELECT 'pg_type', oid, 'TYPE', 'TYPE', typowner, typacl, 'T'
    FROM pg_type WHERE typtype IN ('c', 'd', 'e', 'r') AND ${inUserSchema('typnamespace')}
  UNION ALL SELECT 'pg_proc', oid, 'ROUTINE', 'ROUTINE', proowner, proacl, 'f' FROM pg_proc WHERE ${inUserSchema('pronamespace')}
  UNION ALL SELECT 'pg_database', oid, 'DATABASE', 'DATABASE', datdba, datacl, 'd' FROM pg_database WHERE datname = current_database()
  UNION ALL ${withoutPrivileges('pg_collation', 'coll', 'COLLATION')}
  UNION ALL ${withoutPrivileges('pg_operator', 'opr', 'OPERATOR')}
  UNION ALL ${withoutPrivileges('pg_statistic_ext', 'stx', 'STATISTICS')}
  UNION ALL ${withoutPrivileges('pg_ts_dict', 'dict', 'TEXT SEARCH DICTIONARY')}
  UNION ALL ${withoutPrivileges('pg_ts_config', 'cfg', 'TEXT SEARCH CONFIGURATION')}`;

/** The last item of the default privileges is that of the owner. */
export const rightsQuery = `
  SELECT o.catalog || '/' || o.oid AS id, o."alterAs", o."grantAs", pg_get_userbyid(o.owner) AS owner, o.acl IS NULL AS "isUsual",
         (pg_identify_object(o.catalog::regclass, o.oid, 0)).identity,
         coalesce(usual[cardinality(usual)] = ANY (o.acl), true) AS "ownerHasAll",
         ARRAY(${grantsOf('o.acl')}) || ARRAY(
           SELECT one.* FROM pg_attribute a, LATERAL (${grantsOf('a.attacl', 'quote_ident(a.attname)')}) AS one
            WHERE o.catalog = 'pg_class' AND a.attrelid = o.oid AND a.attacl IS NOT NULL AND NOT a.attisdropped) AS grants
    FROM (${owned}) AS o LEFT JOIN LATERAL acldefault(o.letter::"char", o.owner) AS usual ON true`;

export const DefaultRights = Type.Object({
  oid: Type.Integer(),
  role: Type.String(),
  /** Quoted. Null: all schemas. */
  schema: Type.Union([Type.String(), Type.Null()]),
  objects: Type.String(),
  grants: Type.Array(Grant),
});
export type DefaultRights = Static<typeof DefaultRights>;

/** Those for large objects are not copied: only PostgreSQL 18 has them. */
export const defaultRightsQuery = `
  SELECT oid::int8, pg_get_userbyid(defaclrole) AS role, nullif(defaclnamespace, 0)::regnamespace::text AS schema,
         CASE defaclobjtype WHEN 'r' THEN 'TABLES' WHEN 'S' THEN 'SEQUENCES' WHEN 'f' THEN 'FUNCTIONS' WHEN 'T' THEN 'TYPES' ELSE 'SCHEMAS' END
         AS objects, ARRAY(${grantsOf('defaclacl')}) AS grants
    FROM pg_default_acl WHERE defaclobjtype <> 'L' AND (defaclnamespace = 0 OR ${inUserSchema('defaclnamespace')}) ORDER BY oid`;

/** server_version_num of the first PostgreSQL with the privilege MAINTAIN. */
export const maintainVersion = 170_000;

export function grantStatements(
  grants: readonly Grant[],
  on: string,
  targetVersion: number,
): readonly string[] {
  const known = grants.filter(
    ({ privilege }) => privilege !== 'MAINTAIN' || targetVersion >= maintainVersion,
  );
  const groups = Map.groupBy(known, ({ grantee, isGrantable }) => {
    const role = grantee === null ? 'PUBLIC' : quoteIdentifier(grantee);
    return isGrantable ? `${role} WITH GRANT OPTION` : role;
  });
  return Array.from(groups, ([to, some]) => {
    const privileges = some.map(({ privilege, column }) =>
      column === null ? privilege : `${privilege} (${column})`,
    );
    return `GRANT ${[...new Set(privileges)].join(', ')} ON ${on} TO ${to}`;
  });
}

/** An older source lacks this privilege. Without it, the owner could not refresh a materialized view any more. */
const maintenanceBy = (owner: string): Grant => ({
  grantee: owner,
  grantor: owner,
  privilege: 'MAINTAIN',
  column: null,
  isGrantable: false,
});

/** In the cluster the owner is the grantor of all privileges. */
export function rightsStatements(rights: Rights, targetVersion: number): readonly string[] {
  const { alterAs, grantAs, identity, owner, isUsual, ownerHasAll } = rights;
  const statements = [`ALTER ${alterAs} ${identity} OWNER TO ${quoteIdentifier(owner)}`];
  if (grantAs === null) return statements;
  const on = `${grantAs} ${identity}`;
  // PUBLIC has no privileges on new tables and sequences.
  if (!isUsual && grantAs !== 'TABLE' && grantAs !== 'SEQUENCE')
    statements.push(`REVOKE ALL ON ${on} FROM PUBLIC`);
  if (!ownerHasAll) statements.push(`REVOKE ALL ON ${on} FROM ${quoteIdentifier(owner)}`);
  const grants = rights.grants.filter(
    ({ grantee, column }) => grantee !== owner || column !== null || !ownerHasAll,
  );
  if (!ownerHasAll && grantAs === 'TABLE') grants.push(maintenanceBy(owner));
  return [...statements, ...grantStatements(grants, on, targetVersion)];
}

/** Takes the privileges back, so that `rightsStatements` can give others. */
export function revokeStatements({ grantAs, identity, owner, grants }: Rights): readonly string[] {
  if (grantAs === null) return [];
  const roles = new Set(
    grants.map(({ grantee }) => (grantee === null ? 'PUBLIC' : quoteIdentifier(grantee))),
  );
  const on = `${grantAs} ${identity}`;
  return [
    ...Array.from(roles, (role) => `REVOKE ALL ON ${on} FROM ${role}`),
    `GRANT ALL ON ${on} TO ${quoteIdentifier(owner)}`,
  ];
}

/** What a new object has by itself, but one lacks after `revokeStatements`. */
export const usualGrants = ({ isUsual, grantAs, identity }: Rights): readonly string[] =>
  isUsual && (grantAs === 'ROUTINE' || grantAs === 'TYPE')
    ? [`GRANT ALL ON ${grantAs} ${identity} TO PUBLIC`]
    : [];

/** Those for all schemas replace the usual privileges. Those for one schema add to them. */
export function defaultRightsStatements(rights: DefaultRights, targetVersion: number): readonly string[] {
  const role = quoteIdentifier(rights.role);
  const head = `ALTER DEFAULT PRIVILEGES FOR ROLE ${role}${rights.schema === null ? '' : ` IN SCHEMA ${rights.schema}`}`;
  const revoke = rights.schema === null ? [`REVOKE ALL ON ${rights.objects} FROM PUBLIC, ${role}`] : [];
  const own = rights.schema === null && rights.objects === 'TABLES' ? [maintenanceBy(rights.role)] : [];
  return [...revoke, ...grantStatements([...rights.grants, ...own], rights.objects, targetVersion)].map(
    (action) => `${head} ${action}`,
  );
}
