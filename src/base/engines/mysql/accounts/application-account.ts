import { isJsonObject } from '../../../core/json.ts';
import { mysqlDialect } from '../dialect.ts';
import { proxySchema } from '../proxy-directory.ts';
import { serverVersion } from '../server-version.ts';
import { quoteAccount, quoteIdentifier } from '../session/quote.ts';
import { copiesDatabase, oldTablesDatabase } from '../user-tables.ts';
import { textOf, textOrNull, type SqlSession } from '../../sql.ts';
import {
  accountStatements,
  anyHost,
  createAccount,
  dataPrivileges,
  performanceSchemaPrivileges,
} from './accounts.ts';

interface Login {
  readonly user: string;
  readonly password: string;
}

/** Databases that belong to the server or to Kluster. */
const closedDatabases = ['mysql', 'sys', 'kunlun_sysdb', proxySchema, copiesDatabase, oldTablesDatabase];

/** What changes the definition of a table. Compute nodes have copies of the definitions of their tables. */
const definingPrivileges = [
  'CREATE',
  'DROP',
  'REFERENCES',
  'INDEX',
  'ALTER',
  'CREATE VIEW',
  'CREATE ROUTINE',
  'ALTER ROUTINE',
  'EVENT',
  'TRIGGER',
] as const;

/** Where the tables of the first database of every compute node are; it need not exist yet. */
const firstComputeDatabase = 'postgres_$$_public';

/**
 * The account of applications that use a shard through a proxy. It may do everything in databases of its own.
 * In the databases of compute nodes it may read and write rows. Writes only what is missing; the account stays
 * locked until it is complete.
 */
export async function keepApplicationAccount(session: SqlSession, { user, password }: Login): Promise<void> {
  const account = quoteAccount(user, anyHost);
  const known = await readAccount(session, user);
  if (known?.isComplete !== true) {
    await session.query(`${createAccount(account, password)} ACCOUNT LOCK`);
    await session.query(`GRANT ${dataPrivileges.join(', ')} ON *.* TO ${account}`);
    for (const database of closedDatabases) await revoke(session, dataPrivileges, { database, account });
    await revoke(session, performanceSchemaPrivileges, { database: 'performance_schema', account });
  }
  for (const database of await computeDatabases(session)) {
    if (known?.isComplete === true && known.restricted.has(database)) continue;
    await revoke(session, definingPrivileges, { database, account });
  }
  if (known?.isComplete !== true) await session.query(`ALTER USER ${account} ACCOUNT UNLOCK`);
}

async function revoke(
  session: SqlSession,
  privileges: readonly string[],
  { database, account }: { readonly database: string; readonly account: string },
): Promise<void> {
  await session.query(`REVOKE ${privileges.join(', ')} ON ${quoteIdentifier(database)}.* FROM ${account}`);
}

async function computeDatabases(session: SqlSession): Promise<ReadonlySet<string>> {
  const rows = await session.rows(
    "SELECT SCHEMA_NAME AS name FROM information_schema.SCHEMATA WHERE LOCATE('_$$_', SCHEMA_NAME) > 0",
  );
  return new Set([firstComputeDatabase, ...rows.map((row) => textOf(row, 'name'))]);
}

interface KnownAccount {
  readonly isComplete: boolean;
  /** Databases with fewer rights than others. */
  readonly restricted: ReadonlySet<string>;
}

async function readAccount(session: SqlSession, user: string): Promise<KnownAccount | null> {
  const [row] = await session.rows(
    `SELECT account_locked, CAST(User_attributes->'$.Restrictions' AS CHAR) AS restrictions
       FROM mysql.user WHERE user = ? AND host = ?`,
    [user, anyHost],
  );
  if (row === undefined) return null;
  const restrictions: unknown = JSON.parse(textOrNull(row, 'restrictions') ?? '[]');
  const databases = Array.isArray(restrictions)
    ? restrictions.flatMap((each: unknown) => {
        const database = isJsonObject(each) ? each['Database'] : undefined;
        return typeof database === 'string' ? [database] : [];
      })
    : [];
  return { isComplete: textOf(row, 'account_locked') === 'N', restricted: new Set(databases) };
}

/** The account with which proxies read the directory of a shard. Writes only when it is missing or has no rights. */
export async function keepProxyAccount(
  session: SqlSession,
  login: { readonly user: string; readonly password: string },
): Promise<void> {
  const granted = await session.rows(
    "SELECT user FROM mysql.db WHERE user = ? AND host = ? AND db = ? AND Select_priv = 'Y'",
    [login.user, anyHost, proxySchema],
  );
  if (granted.length > 0) return;
  const dialect = mysqlDialect(await serverVersion(session));
  for (const statement of accountStatements({ purpose: 'proxy', ...login }, dialect)) {
    await session.query(statement);
  }
}
