import type { LoggedDefinition } from '../../core/definition-rows.ts';
import { quoteIdentifier, quoteText } from '../../engines/postgres/quote.ts';
import { scramVerifier } from '../../trust/engines/postgres/scram.ts';
import type { Credential } from '../../trust/catalog/credentials.ts';
import type { ClusterDefinitions } from '../../catalog/logs/definitions.ts';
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
  const roles = applicationRoles.flatMap(({ user, verifier }) => [
    createRole(user, verifier),
    `GRANT ALL ON DATABASE postgres TO ${quoteIdentifier(user)}`,
    `GRANT ALL ON SCHEMA public TO ${quoteIdentifier(user)}`,
  ]);
  const verifier = scramVerifier(application.password);
  const ending = [
    // The role may have been dropped or renamed.
    createRole(application.user, verifier),
    `ALTER ROLE ${quoteIdentifier(application.user)} PASSWORD ${quoteText(verifier)}`,
  ];
  const byManager = (source: string): LoggedDefinition => definedBy(superuser, source);
  // The restored log has the setting if its cluster had it.
  const beginning = ['ALTER DATABASE postgres RESET default_text_search_config', ...roles];
  return [...beginning.map(byManager), ...log, ...ending.map(byManager)].map((entry) => ({
    ...entry,
    sql_src: withShardNumbers(entry.sql_src, shards),
  }));
}

/** Skipped by compute nodes that already have the role. */
const createRole = (user: string, verifier: string): string =>
  `CREATE ROLE ${quoteIdentifier(user)} LOGIN CREATEDB CREATEROLE PASSWORD ${quoteText(verifier)}`;

const definedBy = (superuser: string, source: string): LoggedDefinition => ({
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
