import type { Credential } from '../../catalog/trust/credentials.ts';
import { NodeAccess } from '../../catalog/node-access.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type Cluster, type ComputeNode, type StorageNode } from '../../../base/core/model.ts';
import { existingAccounts } from '../../../base/engines/mysql/accounts/accounts.ts';
import { readSemiSync } from '../../../base/engines/mysql/replication/semi-sync.ts';
import { connectionLimit } from '../../../base/engines/mysql/variables/sizes.ts';
import { highestConnections, readPostgresSizes } from '../../../base/engines/postgres/sizes.ts';
import { existingRoles } from '../../../base/engines/postgres/application-role.ts';
import { readFailingDefinition } from '../../../base/engines/postgres/definitions.ts';
import { readShardIdentity, readStorageRoutes } from '../../../base/engines/postgres/shards.ts';
import { readOldTables } from '../../../base/engines/mysql/user-tables.ts';
import { serverSettings } from '../../../base/engines/server-settings.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { observeNode } from '../../ha/observe/observe-node.ts';
import { identityText } from './compare-comps.ts';
import type { CompAnswer, CompFacts, NodeDetails, NodeSeen, ShardFacts } from './facts.ts';
import type { RecordedShard } from './gather-catalog.ts';

/** The accounts of a cluster by purpose. */
export type Accounts = ReadonlyMap<string, Credential>;

/** All nodes are asked at once, and one that is only busy is no finding. */
const timeouts = { connectTimeoutMs: 6000, statementTimeoutMs: 4000 };

/** Accounts that agents create on storage nodes. */
const storagePurposes = ['management', 'replication', 'compute', 'monitor'] as const;

function lacking(
  accounts: Accounts,
  purposes: readonly string[],
  there: ReadonlySet<string>,
): readonly string[] {
  return purposes.flatMap((purpose) => {
    const account = accounts.get(purpose);
    return account === undefined || there.has(account.user) ? [] : [`${account.user} (${purpose})`];
  });
}

async function details(session: SqlSession, accounts: Accounts): Promise<NodeDetails> {
  return {
    missingAccounts: lacking(accounts, storagePurposes, await existingAccounts(session)),
    semiSyncClients: (await readSemiSync(session)).clients,
    harmfulSettings: await serverSettings.mysql.harmful(session),
    oldTables: await readOldTables(session),
    connections: await connectionLimit(session),
  };
}

function silent(node: StorageNode, failure: string): NodeSeen {
  return { node, answer: null, failure };
}

/**
 * Asks the replicas before the primary. So transactions that a replica has received are already committed on
 * the primary, unless no other server has them.
 */
export async function gatherShard(
  { shard, state, nodes }: RecordedShard,
  { cluster, accounts }: { readonly cluster: Cluster; readonly accounts: Accounts },
  signal: AbortSignal,
): Promise<ShardFacts> {
  const access = new NodeAccess(accounts);
  const found = new Map<string, NodeDetails>();
  const observe = async (node: StorageNode): Promise<NodeSeen> => {
    const observed = await observeNode(access, node, { ...cluster, isPlanned: true }, signal);
    if (observed.answer === null) return observed;
    try {
      found.set(
        colonAddress(node),
        await access.mysql(node, signal, (session) => details(session, accounts), timeouts),
      );
      return observed;
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof KlusterError)) throw error;
      return silent(node, errorText(error));
    }
  };
  const replicas = await Promise.all(
    nodes.filter(({ memberState }) => memberState === 'replica').map(observe),
  );
  const sources = await Promise.all(nodes.filter(({ memberState }) => memberState === 'source').map(observe));
  return {
    cluster,
    shard,
    recordedNodes: state?.recordedNodes ?? 0,
    degraded: state?.degraded ?? false,
    nodes: [...sources, ...replicas],
    details: found,
  };
}

async function reach(session: SqlSession, name: string): Promise<string> {
  try {
    const identity = await readShardIdentity(session, name);
    return identity === null ? 'nothing' : identityText(identity.clusterName, identity.shardName);
  } catch (error) {
    if (!(error instanceof KlusterError)) throw error;
    return errorText(error);
  }
}

async function answerOf(session: SqlSession, accounts: Accounts): Promise<CompAnswer> {
  const routes = await readStorageRoutes(session);
  const reached = new Map<string, string>();
  for (const name of routes.keys()) {
    if (/^shard_\d+$/.test(name)) reached.set(name, await reach(session, name));
  }
  const sizes = await readPostgresSizes(session);
  return {
    routes,
    reached,
    limits: {
      connections: sizes.values.get('max_connections') ?? 0,
      highest: highestConnections(sizes),
      preparedTransactions: sizes.values.get('max_prepared_transactions') ?? 0,
    },
    missingRoles: lacking(accounts, ['application'], await existingRoles(session)),
    harmfulSettings: await serverSettings.postgres.harmful(session),
    failingDefinition: await readFailingDefinition(session),
  };
}

export async function gatherComp(
  comp: ComputeNode,
  accounts: Accounts,
  signal: AbortSignal,
): Promise<CompFacts> {
  const { clusterId } = comp;
  try {
    const ask = (session: SqlSession): Promise<CompAnswer> => answerOf(session, accounts);
    const answer = await new NodeAccess(accounts).postgres(comp, signal, ask, timeouts);
    return { clusterId, comp, answer, failure: null };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    return { clusterId, comp, answer: null, failure: errorText(error) };
  }
}
