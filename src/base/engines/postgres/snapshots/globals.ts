import { selectLocale } from '../databases.ts';
import { quoteText } from '../quote.ts';
import { ownRoles } from './description.ts';

/** Queries whose column `source` has the statements of a snapshot for what belongs to no database. */

const roles = `pg_authid WHERE oid >= 16384 AND rolname !~ ${ownRoles}`;
const flag = (column: string, word: string): string =>
  `CASE WHEN ${column} THEN '${word}' ELSE 'NO${word}' END`;
const attributes = Object.entries({
  rolsuper: 'SUPERUSER',
  rolinherit: 'INHERIT',
  rolcreaterole: 'CREATEROLE',
  rolcreatedb: 'CREATEDB',
  rolcanlogin: 'LOGIN',
  rolreplication: 'REPLICATION',
  rolbypassrls: 'BYPASSRLS',
}).map(([column, word]) => flag(column, word));

/** The manager gives two privileges to the role for applications, and in a restored cluster this can be any role. */
const bareRole =
  'CREATE ROLE %1$I; REVOKE ALL ON DATABASE postgres FROM %1$I; REVOKE ALL ON SCHEMA public FROM %1$I';

/**
 * A compute node skips CREATE for a role or a database that it has.
 * @param application the manager gives each node this role, which the cluster may have dropped
 */
export const firstQueries = (application: string): readonly string[] => [
  `SELECT format('${bareRole}; DROP ROLE %1$I', name) AS source
     FROM (SELECT ${quoteText(application)} AS name) AS given WHERE name NOT IN (SELECT rolname FROM pg_authid)`,

  // By their OIDs, because GRANT takes the first of the roles that may grant.
  `SELECT format('${bareRole}; ALTER ROLE %1$I %2$s CONNECTION LIMIT %3$s PASSWORD %4$L %5$s; COMMENT ON ROLE %1$I IS %6$L',
                 rolname, concat_ws(' ', ${attributes.join(', ')}), rolconnlimit, rolpassword, 'VALID UNTIL ' || quote_literal(rolvaliduntil),
                 shobj_description(oid, 'pg_authid')) AS source
     FROM ${roles} ORDER BY oid`,
  `SELECT format('COMMENT ON ROLE %I IS %L', rolname, description) AS source
     FROM pg_authid JOIN pg_shdescription ON (classoid, objoid) = (pg_authid.tableoid, oid) WHERE rolname ~ '^pg_'`,

  // Since PostgreSQL 16 only the grantor can revoke a membership, and needs the admin option first.
  `SELECT format('GRANT %s TO %s %s', roleid::regrole, member::regrole,
                 CASE WHEN options ? 'set_option' THEN format('WITH ADMIN %s, INHERIT %s, SET %s GRANTED BY %s', admin_option::text,
                                                              options ->> 'inherit_option', options ->> 'set_option', grantor::regrole)
                      WHEN admin_option THEN 'WITH ADMIN OPTION' END) AS source
     FROM pg_auth_members AS membership, to_jsonb(membership) AS options
    WHERE greatest(roleid, member) >= 16384 AND pg_get_userbyid(member) !~ '^kluster_(pooler|xpanel|load_)' 
    ORDER BY grantor <> 10, NOT admin_option, (options ->> 'oid')::oid`,
  `SELECT format('GRANT %s ON PARAMETER %I TO %s %s', privilege_type, parname, CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
                 CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END) AS source
     FROM pg_parameter_acl, aclexplode(paracl) WHERE grantee = 0 OR grantee IN (SELECT oid FROM ${roles})`,
  // With their grantors.
  `SELECT format('UPDATE pg_parameter_acl SET paracl = %L WHERE parname = %L', paracl, parname) AS source FROM pg_parameter_acl
    WHERE EXISTS (SELECT FROM aclexplode(paracl) WHERE grantor <> 10)`,

  // Before template1 gets any object.
  `SELECT format('CREATE DATABASE %I LC_COLLATE %L LC_CTYPE %L', datname, datcollate, datctype)
          || concat(format(' LOCALE_PROVIDER %1$s %1$s_locale ', provider) || quote_literal(name), ' ICU_RULES ' || quote_literal(rules)) AS source
     FROM pg_database, LATERAL (${selectLocale('pg_database')}) AS locale WHERE oid >= 16384 ORDER BY oid`,
  `SELECT format('ALTER DATABASE %1$I OWNER TO %2$s; ALTER DATABASE %1$I CONNECTION LIMIT %3$s IS_TEMPLATE %4$s ALLOW_CONNECTIONS %5$s',
                 datname, datdba::regrole, datconnlimit, datistemplate::text, datallowconn::text) AS source
     FROM pg_database WHERE datname <> 'template0'`,
];

const settings = `pg_db_role_setting LEFT JOIN pg_authid ON pg_authid.oid = setrole LEFT JOIN pg_database ON pg_database.oid = setdatabase`;
const isShared = `(rolname IS NULL OR rolname !~ '^kluster_(pooler|xpanel|load_)')`;

/** After the databases, which the settings could disturb. Their values are not checked again. */
export const lastQueries: readonly string[] = [
  `SELECT 'ALTER DATABASE postgres RESET ALL' AS source`,
  `SELECT format('DO %L', format('BEGIN INSERT INTO pg_db_role_setting VALUES (coalesce((SELECT oid FROM pg_database WHERE datname = %L), 0),
                                   coalesce((SELECT oid FROM pg_authid WHERE rolname = %L), 0), %L); END', datname, rolname, setconfig)) AS source
     FROM ${settings} WHERE ${isShared}`,
  // A restore changes the number in this statement.
  `SELECT format('ALTER ROLE %s %s SET kluster.default_shard = %L', coalesce(quote_ident(rolname), 'ALL'), 'IN DATABASE ' || quote_ident(datname),
                 split_part(one, '=', 2)) AS source
     FROM ${settings}, unnest(setconfig) AS one WHERE one ~ '^kluster.default_shard=' AND ${isShared}`,
];
