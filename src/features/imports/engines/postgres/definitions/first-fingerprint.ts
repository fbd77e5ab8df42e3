import { isImportName } from './catalog-query.ts';
import {
  commonParts,
  constraintName,
  detail,
  givesPrivileges,
  inSchemas,
  isThisDatabase,
  isWatchedConstraint,
  isWatchedRole,
  triggerName,
  type Part,
} from './fingerprint-parts.ts';

/** What earlier builds compare. During an update their agents and managers work with the same plans. */
export const firstParts: readonly Part[] = [
  ...commonParts,
  detail(
    'name',
    `oid, relkind, relowner, relacl, relpersistence, relrowsecurity, relforcerowsecurity, relpartbound, reloftype,
     CASE WHEN relkind = 'v' THEN reloptions END`,
    'relation',
  ),
  detail(
    `'index ' || i.indexrelid::regclass`,
    `i.indrelid, i.indisunique, i.indkey, i.indclass, i.indoption,
     regexp_replace(concat(i.indexprs, i.indpred), ':location -?[0-9]+', '', 'g')`,
    `relation r JOIN pg_index i ON i.indrelid = r.oid WHERE i.indisvalid AND i.indexrelid::regclass::text !~ '[.]kluster_import_'`,
  ),
  detail(
    triggerName,
    'tgfoid, tgtype, tgenabled, tgattr, tgargs, tgqual',
    `relation r JOIN pg_trigger ON tgrelid = r.oid WHERE NOT tgisinternal AND NOT ${isImportName('tgname')}`,
  ),
  detail(
    constraintName,
    'contype, condeferrable, condeferred, convalidated, confrelid, confupdtype, confdeltype, confmatchtype, conkey, confkey, conbin',
    `pg_constraint WHERE ${isWatchedConstraint}`,
  ),
  `${inSchemas('pg_type', 'typ', 'type')} AND typcategory NOT IN ('A', 'C')`,
  detail(
    `'comment on ' || r.name`,
    'd.objsubid, d.description',
    `relation r JOIN pg_description d ON d.objoid = r.oid AND d.classoid = 'pg_class'::regclass`,
  ),
  detail(`'the database'`, 'datdba, datacl', `pg_database WHERE ${isThisDatabase}`),
  detail(
    `'settings of the database'`,
    'setrole, setconfig',
    `pg_db_role_setting WHERE setdatabase = (SELECT oid FROM pg_database WHERE ${isThisDatabase})`,
  ),
  detail(
    `'role ' || rolname`,
    `rolinherit, rolcanlogin, rolbypassrls, rolcreatedb, rolcreaterole, rolconfig,
     ARRAY(SELECT DISTINCT (roleid, member) FROM pg_auth_members m WHERE r.oid IN (roleid, member) AND ${givesPrivileges} ORDER BY 1)`,
    `pg_roles r WHERE ${isWatchedRole}`,
  ),
];
