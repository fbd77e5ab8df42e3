import Type, { type Static } from 'typebox';
import { quoteIdentifier, quoteText } from '../../../../../base/engines/postgres/quote.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { serverVersion, typedRows } from '../definitions/catalog-query.ts';
import { readDatabase, type Database, type SourceDefinitions } from '../definitions/read-source.ts';
import {
  DefaultRights,
  defaultRightsQuery,
  defaultRightsStatements,
  grantStatements,
  Rights,
  rightsQuery,
  rightsStatements,
} from '../definitions/rights.ts';
import { readStoredSettings, settingDefinition } from '../definitions/settings.ts';

// What belongs to a database itself, and stays when its objects are dropped.

const attributeStatements = (identity: string, { comment, connectionLimit }: Database): readonly string[] => [
  `COMMENT ON DATABASE ${identity} IS ${comment === null ? 'NULL' : quoteText(comment)}`,
  `ALTER DATABASE ${identity} CONNECTION LIMIT ${String(connectionLimit)}`,
];

const isDatabase = ({ alterAs }: Rights): boolean => alterAs === 'DATABASE';
const isPublic = ({ alterAs, identity }: Rights): boolean =>
  alterAs === 'SCHEMA' && /^"?public"?$/u.test(identity);

/** Poolers and the manager log in to this database, so it keeps its owner and its limit, and nobody loses a privilege on it. */
export const sharedDatabase = 'postgres';

/** They give the database of the cluster the owner, the privileges and the attributes of the source. */
export function databaseStatements(
  read: SourceDefinitions,
  database: string,
  targetVersion: number,
): readonly string[] {
  const rights = read.catalogs.rights.find(isDatabase);
  if (rights === undefined) return [];
  const identity = quoteIdentifier(database);
  if (database !== sharedDatabase)
    return [
      ...rightsStatements({ ...rights, identity }, targetVersion),
      ...attributeStatements(identity, read.database),
    ];
  const owner = quoteIdentifier(rights.owner);
  const ownsPublic = read.catalogs.rights.find(isPublic)?.owner === 'pg_database_owner';
  return [
    ...grantStatements(rights.grants, `DATABASE ${identity}`, targetVersion),
    `GRANT ALL ON DATABASE ${identity} TO ${owner}`,
    ...(ownsPublic ? [`GRANT ALL ON SCHEMA public TO ${owner}`] : []),
  ];
}

/** How a database was before the import. */
export const FormerState = Type.Object({
  /** They give it this state again, at the end of `restoringStatements`. */
  statements: Type.Array(Type.String()),
  extensions: Type.Array(Type.String()),
});
export type FormerState = Static<typeof FormerState>;

async function readState(session: SqlSession) {
  const rights = await typedRows(session, Rights, rightsQuery);
  const extensions = await typedRows(
    session,
    Type.Object({ extname: Type.String() }),
    'SELECT extname FROM pg_extension',
  );
  return {
    rights: rights.filter((one) => isDatabase(one) || isPublic(one)),
    defaultRights: await typedRows(session, DefaultRights, defaultRightsQuery),
    settings: (await readStoredSettings(session)).filter(({ isForDatabase }) => isForDatabase),
    extensions: extensions.map(({ extname }) => extname),
  };
}

/** `database`: that of the session. */
export async function readFormerState(session: SqlSession, database: string): Promise<FormerState> {
  const { rights, defaultRights, settings, extensions } = await readState(session);
  const version = await serverVersion(session);
  // The privileges of a database that were never changed are not listed.
  const usual = rights.filter((one) => isDatabase(one) && one.isUsual);
  const statements = [
    ...rights.flatMap((one) => rightsStatements(one, version)),
    ...usual.map(({ identity }) => `GRANT CONNECT, TEMPORARY ON DATABASE ${identity} TO PUBLIC`),
    ...defaultRights.flatMap((one) => defaultRightsStatements(one, version)),
    ...settings.flatMap((one) => settingDefinition(one, { target: database, trial: database }).statements),
    ...attributeStatements(quoteIdentifier(database), await readDatabase(session)),
  ];
  return { statements, extensions };
}

const granteesOf = ({ grants }: Pick<Rights, 'grants'>, owner: string): string =>
  [
    ...new Set([
      'PUBLIC',
      ...grants.flatMap(({ grantee }) =>
        grantee === null || grantee === owner ? [] : quoteIdentifier(grantee),
      ),
    ]),
  ].join(', ');

function usualDefaults(rights: DefaultRights): readonly string[] {
  const { role, schema, objects } = rights;
  const owner = quoteIdentifier(role);
  const head = `ALTER DEFAULT PRIVILEGES FOR ROLE ${owner}${schema === null ? '' : ` IN SCHEMA ${schema}`}`;
  const revoke = `${head} REVOKE ALL ON ${objects} FROM ${granteesOf(rights, role)}, ${owner}`;
  const usual = objects === 'FUNCTIONS' || objects === 'TYPES' ? `${owner}, PUBLIC` : owner;
  return schema === null ? [revoke, `${head} GRANT ALL ON ${objects} TO ${usual}`] : [revoke];
}

/** They set the database of the session back. Its objects must be dropped before. */
export async function restoringStatements(
  session: SqlSession,
  database: string,
  former: FormerState,
): Promise<readonly string[]> {
  const { rights, defaultRights, settings, extensions } = await readState(session);
  const own = `DATABASE ${quoteIdentifier(database)}`;
  const subjects = new Set(
    settings.map(({ role }) => (role === null ? own : `ROLE ${quoteIdentifier(role)} IN ${own}`)),
  );
  return [
    ...extensions
      .filter((name) => !former.extensions.includes(name))
      .map((name) => `DROP EXTENSION IF EXISTS ${quoteIdentifier(name)} CASCADE`),
    ...rights.map(
      (one) => `REVOKE ALL ON ${one.alterAs} ${one.identity} FROM ${granteesOf(one, one.owner)} CASCADE`,
    ),
    ...defaultRights.flatMap(usualDefaults),
    ...Array.from(subjects, (subject) => `ALTER ${subject} RESET ALL`),
    ...former.statements,
  ];
}
