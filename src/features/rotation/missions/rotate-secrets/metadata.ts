import {
  metadataPrimary,
  type MetadataAccounts,
} from '../../../../control/catalog/nodes/metadata-cluster.ts';
import type { Account } from '../../../../base/core/agent-protocol.ts';
import { metadataShardId } from '../../../../base/core/ids.ts';
import type { HostPort } from '../../../../base/core/model.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { disconnectOlder } from '../../../../base/engines/mysql/session/clients.ts';
import { withMysql } from '../../../../base/engines/mysql/session/connection.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { failoverRetry } from '../../../../control/missions/nodes/instances.ts';
import { sealedAccounts } from '../../../../control/missions/nodes/node-specs.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import type { Credential } from '../../../../control/catalog/trust/credentials.ts';
import { metadataPassword } from '../../../../control/catalog/trust/metadata-passwords.ts';
import {
  acceptsPassword,
  addPassword,
  endOldPassword,
} from '../../../../base/engines/mysql/password-change.ts';
import { untilAccepted } from '../rotate-passwords/accept.ts';
import { logInAnew, requireEnded } from '../rotate-passwords/end-old.ts';

const deadlineMs = 300_000;
/** In ms; the other managers look for the new secret once a second. */
const followMs = 2000;
const purposes = ['management', 'monitor', 'replication'] as const;

/** The accounts of managers on the metadata servers. A single server has none for replication. */
type Accounts = Partial<MetadataAccounts> & Pick<MetadataAccounts, 'management' | 'monitor'>;

interface MetadataNow {
  readonly primary: HostPort;
  readonly accounts: Accounts;
}

async function metadataNow({ services, signal }: Context): Promise<MetadataNow> {
  const { metadataCluster, database } = services.catalog;
  const record = await metadataCluster.read(signal);
  return record === undefined
    ? { primary: database.server, accounts: services.metadata.accounts }
    : { primary: metadataPrimary(record), accounts: metadataCluster.accounts(record) };
}

/**
 * The metadata servers accept the passwords that follow from the next secret, beside the present ones. Managers use them as
 * soon as they have this secret.
 */
export const addMetadataPasswords = (former: string): Step<Services> => ({
  kind: 'step',
  key: 'metadata',
  title: 'let the metadata servers accept new passwords of the managers',
  deadlineMs,
  retry: failoverRetry,
  async run(context) {
    const { services, signal } = context;
    const { database } = services.catalog;
    const secret = await services.machineSecret.choose(former, signal);
    const { primary, accounts } = await metadataNow(context);
    const renewed = (purpose: (typeof purposes)[number], account: Credential): Credential => ({
      ...account,
      password: metadataPassword(secret, purpose),
    });
    for (const purpose of purposes) {
      const account = accounts[purpose];
      if (account === undefined) continue;
      const next = renewed(purpose, account);
      // A second call with the same password would end the present one.
      if (await acceptsPassword({ ...primary, ...next }, signal)) continue;
      await database.define((session) => addPassword(session, next), signal);
    }
    const { management, monitor, replication } = accounts;
    if (replication !== undefined)
      await useOnReplicas(context, {
        management: renewed('management', management),
        monitor: renewed('monitor', monitor),
        replication: renewed('replication', replication),
      });
    return null;
  },
});

async function useOnReplicas(context: Context, accounts: MetadataAccounts): Promise<void> {
  const { services, signal } = context;
  const before = await readShard(services, metadataShardId, signal);
  await untilAccepted(context, before.nodes, accounts);
  await services.catalog.metadataCluster.setAccounts(accounts, signal);
  const now = await readShard(services, metadataShardId, signal);
  const stored = purposes.map((purpose): Account => {
    const { user, password } = accounts[purpose];
    return { purpose, user, password };
  });
  // One after the other, because a replica acknowledges nothing while it connects again.
  for (const node of now.nodes) {
    await services.agents
      .of(node)
      .setAccounts(node.instanceId, sealedAccounts(services, node, stored), { signal });
    if (node.id !== now.primary.id) await logInAnew(context, now, node);
  }
}

/** Before new passwords of clusters are stored, because somebody with the old ones of managers could read them. */
export const endMetadataPasswords: Step<Services> = {
  kind: 'step',
  key: 'end_metadata',
  title: 'end the old passwords of the managers on the metadata servers',
  deadlineMs,
  retry: failoverRetry,
  async run(context) {
    const { services, signal } = context;
    const { database, metadataNodes } = services.catalog;
    await sleep(followMs, signal);
    const { primary, accounts } = await metadataNow(context);
    await database.write((sql) => metadataNodes.put(sql, primary, accounts.monitor), signal);
    for (const purpose of purposes) {
      const account = accounts[purpose];
      if (account !== undefined) await database.define((session) => endOldPassword(session, account), signal);
    }
    await endOldSessions(context, primary, accounts);
    return null;
  },
};

/** In ms; transactions of managers are shorter. */
const transactionMs = 500;

/**
 * Ends the sessions with the metadata servers that somebody has opened with an old password: they stay open when the password
 * ends. The sessions of managers and replicas look the same, so these connect again before.
 */
async function endOldSessions(
  context: Context,
  primary: HostPort,
  { management, monitor, replication }: Pick<MetadataAccounts, 'management'> & Partial<MetadataAccounts>,
): Promise<void> {
  const { services, signal } = context;
  const users = [management, monitor, replication].flatMap((account) => account?.user ?? []);
  const on = <T>(node: HostPort, work: (session: SqlSession) => Promise<T>): Promise<T> =>
    withMysql({ ...node, ...management }, signal, work);
  const shard = replication && (await readShard(services, metadataShardId, signal));
  const replicas = shard?.nodes.filter(({ id }) => id !== shard.primary.id) ?? [];

  const executed = await on(primary, async (session) => {
    // One after the other, because a replica acknowledges nothing while it connects again.
    if (shard !== undefined) for (const replica of replicas) await logInAnew(context, shard, replica);
    services.catalog.database.logInAs(management);
    await sleep(transactionMs, signal);
    await disconnectOlder(session, users);
    return executedGtids(session);
  });
  for (const replica of replicas) {
    await on(replica, async (session) => {
      await requireEnded(session, replica, executed);
      await sleep(transactionMs, signal);
      await disconnectOlder(session, users);
    });
  }
}
