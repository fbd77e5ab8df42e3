import type { LoggedDefinition } from '../../../base/core/definition-rows.ts';
import { quoteIdentifier, quoteText } from '../../../base/engines/postgres/quote.ts';
import { scramVerifier } from '../../../base/engines/postgres/scram.ts';
import type { Credential } from '../../../control/catalog/trust/credentials.ts';
import type { ClusterDefinitions } from '../../../control/catalog/logs/definitions.ts';
import { withShardNumbers, type ShardNumbers } from '../core/shard-numbers.ts';

export interface Adopting {
  readonly shards: ShardNumbers;
  /** A superuser that exists on every compute node. */
  readonly superuser: string;
  /** The role for applications. */
  readonly application: Credential;
}

/** Adapts the definitions log of another cluster to the new one. */
export function restoredLog(
  { applicationRoles, log }: Pick<ClusterDefinitions, 'applicationRoles' | 'log'>,
  { shards, superuser, application }: Adopting,
): readonly LoggedDefinition[] {
  const ending = passwordStatements(application.user, scramVerifier(application.password));
  const byManager = (source: string): LoggedDefinition => definedBy(superuser, source);
  return [...beginningOfLog(applicationRoles).map(byManager), ...log, ...ending.map(byManager)].map(
    (entry) => ({ ...entry, sql_src: withShardNumbers(entry.sql_src, shards) }),
  );
}

/** What the log of another cluster expects of a compute node. */
export function beginningOfLog(applicationRoles: ClusterDefinitions['applicationRoles']): readonly string[] {
  const roles = applicationRoles.flatMap(({ user, verifier }) => [
    createRole(user, verifier),
    `GRANT ALL ON DATABASE postgres TO ${quoteIdentifier(user)}`,
    `GRANT ALL ON SCHEMA public TO ${quoteIdentifier(user)}`,
  ]);
  // The log has the setting if its cluster had it.
  return ['ALTER DATABASE postgres RESET default_text_search_config', ...roles];
}

/** The role may have been dropped or renamed. */
export const passwordStatements = (user: string, verifier: string): readonly string[] => [
  createRole(user, verifier),
  `ALTER ROLE ${quoteIdentifier(user)} PASSWORD ${quoteText(verifier)}`,
];

/** Skipped by compute nodes that already have the role. */
const createRole = (user: string, verifier: string): string =>
  `CREATE ROLE ${quoteIdentifier(user)} LOGIN CREATEDB CREATEROLE PASSWORD ${quoteText(verifier)}`;

export const definedBy = (superuser: string, source: string): LoggedDefinition => ({
  objname: '',
  db_name: 'postgres',
  schema_name: '',
  user_name: superuser,
  role_name: superuser,
  search_path: 'public',
  optype: 'others',
  objtype: 'role_or_group',
  sql_src: source,
  sql_storage_node: '',
  target_shard_id: '0',
  txn_id: '0',
});
