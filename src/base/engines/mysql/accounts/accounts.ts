import type { Account, AccountPurpose } from '../../../core/agent-protocol.ts';
import { textOf, type SqlSession } from '../../sql.ts';
import type { MysqlDialect } from '../dialect.ts';
import { computeGrants } from './compute-grants.ts';
import { monitorGrants } from './monitor-grants.ts';
import { proxySchema } from '../proxy-directory.ts';
import { quoteAccount, quoteOption, quoteText } from '../session/quote.ts';

/** The agent's own account; it can only use the local socket. */
export const localAccount = { user: 'kluster_agent', host: 'localhost' } as const;
export const anyHost = '%';

export const dataPrivileges = [
  'SELECT',
  'INSERT',
  'UPDATE',
  'DELETE',
  'CREATE',
  'DROP',
  'REFERENCES',
  'INDEX',
  'ALTER',
  'CREATE TEMPORARY TABLES',
  'LOCK TABLES',
  'EXECUTE',
  'CREATE VIEW',
  'SHOW VIEW',
  'CREATE ROUTINE',
  'ALTER ROUTINE',
  'EVENT',
  'TRIGGER',
] as const;

const managementPrivileges = [
  ...dataPrivileges,
  'RELOAD',
  'SHUTDOWN',
  'PROCESS',
  'SHOW DATABASES',
  'REPLICATION SLAVE',
  'REPLICATION CLIENT',
  'CREATE USER',
  'CREATE ROLE',
  'DROP ROLE',
] as const;

const managementDynamicPrivileges = [
  'BACKUP_ADMIN',
  'BINLOG_ADMIN',
  'CLONE_ADMIN',
  'CONNECTION_ADMIN',
  'FLUSH_TABLES',
  'FLUSH_USER_RESOURCES',
  'GROUP_REPLICATION_ADMIN',
  'GROUP_REPLICATION_STREAM',
  'INNODB_REDO_LOG_ENABLE',
  'PERSIST_RO_VARIABLES_ADMIN',
  'REPLICATION_APPLIER',
  'REPLICATION_SLAVE_ADMIN',
  'ROLE_ADMIN',
  'SESSION_VARIABLES_ADMIN',
  'SET_ANY_DEFINER',
  'SYSTEM_VARIABLES_ADMIN',
  'XA_RECOVER_ADMIN',
] as const;

/** Group recovery and clone use this account to log in at the donor. */
const replicationPrivileges = ['REPLICATION SLAVE'] as const;
const replicationDynamicPrivileges = [
  'BACKUP_ADMIN',
  'CONNECTION_ADMIN',
  'GROUP_REPLICATION_STREAM',
] as const;

const systemSchemas = ['mysql', 'sys'] as const;
/** All privileges that the server grants on performance_schema. */
export const performanceSchemaPrivileges = ['SELECT', 'INSERT', 'UPDATE', 'DELETE', 'LOCK TABLES'] as const;

const list = (privileges: readonly string[]): string => privileges.join(', ');

/** GRANT statements with the minimal privileges for the purpose of an account. */
const grants: Readonly<Record<AccountPurpose, (to: string, dialect: MysqlDialect) => readonly string[]>> = {
  management: (to, dialect) => [
    `GRANT ${list(managementPrivileges)} ON *.* TO ${to} WITH GRANT OPTION`,
    `GRANT ${list(dialect.privileges(managementDynamicPrivileges))} ON *.* TO ${to} WITH GRANT OPTION`,
  ],
  replication: (to, dialect) => [
    `GRANT ${list(replicationPrivileges)} ON *.* TO ${to}`,
    `GRANT ${list(dialect.privileges(replicationDynamicPrivileges))} ON *.* TO ${to}`,
  ],
  compute: (to) => [
    `GRANT ${list(dataPrivileges)} ON *.* TO ${to}`,
    `GRANT XA_RECOVER_ADMIN ON *.* TO ${to}`,
    ...systemSchemas.map((schema) => `REVOKE ${list(dataPrivileges)} ON ${schema}.* FROM ${to}`),
    `REVOKE ${list(performanceSchemaPrivileges)} ON performance_schema.* FROM ${to}`,
    ...computeGrants(to),
  ],
  monitor: monitorGrants,
  proxy: (to) => [`GRANT SELECT ON ${proxySchema}.* TO ${to}`],
};

export function createAccount(account: string, password: string): string {
  return `CREATE USER IF NOT EXISTS ${account} IDENTIFIED WITH caching_sha2_password BY ${quoteOption(password)}`;
}

/**
 * Statements that create an account for all hosts, with the privileges for its purpose. They can be repeated.
 */
export function accountStatements(
  { purpose, user, password }: Account,
  dialect: MysqlDialect,
): readonly string[] {
  const account = quoteAccount(user, anyHost);
  return [createAccount(account, password), ...grants[purpose](account, dialect)];
}

export interface BootstrapInput {
  readonly accounts: readonly Account[];
  readonly localPassword: string;
  readonly dialect: MysqlDialect;
  /** Statements that install the components that the server lacks. */
  readonly components?: readonly string[];
}

/**
 * Statements that replace the accounts of the template by those of one node. They are not replicated and
 * create no GTIDs (`sql_log_bin`), because a new node must not differ from its source. They can be repeated
 * after a crash: the last one locks root.
 */
export function bootstrapStatements({
  accounts,
  localPassword,
  dialect,
  components = [],
}: BootstrapInput): readonly string[] {
  const local = quoteAccount(localAccount.user, localAccount.host);
  return [
    'SET SESSION sql_log_bin = OFF',
    'SET GLOBAL super_read_only = OFF',
    ...components,
    createAccount(local, localPassword),
    // CONNECTION_ADMIN allows the heartbeat check when all normal connections are used. With both privileges
    // the agent can also close a server before its shutdown.
    `GRANT CONNECTION_ADMIN, SYSTEM_VARIABLES_ADMIN ON *.* TO ${local}`,
    // To read the replication state of the node.
    `GRANT SELECT ON performance_schema.* TO ${local}`,
    `GRANT XA_RECOVER_ADMIN ON *.* TO ${local}`,
    ...accounts.flatMap((account) => accountStatements(account, dialect)),
    `ALTER USER ${quoteAccount('root', 'localhost')} ACCOUNT LOCK`,
    'SET GLOBAL super_read_only = ON',
  ];
}

/** Patterns for the names of users. Views and routines of applications need the accounts that have defined them. */
const droppedUsers = { all: '%', services: 'kluster|_%' } as const;
export type DroppedAccounts = keyof typeof droppedUsers;

/** For data from another cluster: deletes its accounts, except the built-in ones and the one that does this. */
export const dropAccountStatements = (which: DroppedAccounts): readonly string[] => [
  'SET SESSION sql_log_bin = OFF',
  'SET GLOBAL super_read_only = OFF',
  'SET SESSION group_concat_max_len = 16777216',
  `SET @accounts = (SELECT GROUP_CONCAT(QUOTE(user), '@', QUOTE(host)) FROM mysql.user
     WHERE CONCAT(user, '@', host) NOT IN ('root@localhost', 'mysql.sys@localhost', 'mysql.session@localhost',
       'mysql.infoschema@localhost', CURRENT_USER())
       AND user LIKE ${quoteText(droppedUsers[which])} ESCAPE '|')`,
  "SET @statement = IF(@accounts IS NULL, 'DO 0', CONCAT('DROP USER ', @accounts))",
  'PREPARE statement FROM @statement',
  'EXECUTE statement',
];

/** Deletes the account that executes this. Without it, the session can change no settings any more. */
export const dropOwnAccountStatements: readonly string[] = [
  'SET GLOBAL super_read_only = OFF',
  'DROP USER CURRENT_USER()',
];

/** Creates one account for work on a copy; all other accounts stay as they are. */
export function privateAccountStatements({
  user,
  password,
}: Pick<Account, 'user' | 'password'>): readonly string[] {
  const account = quoteAccount(user, 'localhost');
  return [
    'SET SESSION sql_log_bin = OFF',
    'SET GLOBAL super_read_only = OFF',
    `DROP USER IF EXISTS ${account}`,
    createAccount(account, password),
    `GRANT ALL ON *.* TO ${account} WITH GRANT OPTION`,
    'SET GLOBAL super_read_only = ON',
  ];
}

/** The names of all accounts of the server. */
export async function existingAccounts(session: SqlSession): Promise<ReadonlySet<string>> {
  const rows = await session.rows('SELECT DISTINCT user FROM mysql.user');
  return new Set(rows.map((row) => textOf(row, 'user')));
}
