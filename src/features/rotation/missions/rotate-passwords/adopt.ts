import { metadataPurpose } from '../../../../control/catalog/compute-access.ts';
import { clusterScope } from '../../../../control/catalog/trust/credentials.ts';
import { holdingDefinitions } from '../../../../control/catalog/logs/definitions-lock.ts';
import { topologyChanged } from '../../../../control/catalog/topology-changed.ts';
import { clusterId, computeNodeId } from '../../../../base/core/ids.ts';
import type { ComputeNode } from '../../../../base/core/model.ts';
import { endOldPassword } from '../../../../base/engines/mysql/password-change.ts';
import { withPostgres } from '../../../../base/engines/postgres/connection.ts';
import { setSuperuserPassword } from '../../../../base/engines/postgres/scram.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { pushTopology } from '../../../../control/ha/act/push-topology.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { answerOf } from '../../../../control/missions/nodes/held-by-others.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { accountsOf, type RotatedAccounts, type Version } from './accounts.ts';
import { membersOf, type RotatePasswordsPrepared } from './parameters.ts';

const deadlineMs = 120_000;

/**
 * From now on the manager and the compute nodes use the new passwords. No DDL can run meanwhile, because compute nodes
 * with different passwords would use different locks.
 */
export function adoptPasswords(prepared: RotatePasswordsPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'adopt',
    title: 'use the new passwords',
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      await adopt(context, prepared, 'next');
      return null;
    },
    undo: (context) => adopt(context, prepared, 'former'),
  };
}

async function adopt(context: Context, prepared: RotatePasswordsPrepared, version: Version): Promise<void> {
  const { services, signal } = context;
  const { database } = services.catalog;
  const former = await accountsOf(context, prepared, 'former');
  const next = await accountsOf(context, prepared, 'next');
  const wanted = version === 'next' ? next : former;
  const passwords = [former, next].map((accounts) => accounts[metadataPurpose].password);
  await holdingDefinitions(database, { name: prepared.clusterName, passwords }, signal, async () => {
    const { comps } = await membersOf(context, prepared);
    await Promise.all(
      comps.map((comp) => changeSuperuser(context, comp, { logins: [former, next], wanted })),
    );
    await record(context, prepared, wanted);
    for (const comp of comps) await inform(context, comp);
    // Afterwards a compute node that has missed the change cannot run DDL, because its lock would be the old one.
    if (version === 'next')
      await database.define((session) => endOldPassword(session, next[metadataPurpose]), signal);
  });
}

/** An earlier attempt may have changed the password already. */
async function changeSuperuser(
  { signal }: Context,
  { hostaddr, port }: ComputeNode,
  { logins, wanted }: { readonly logins: readonly RotatedAccounts[]; readonly wanted: RotatedAccounts },
): Promise<void> {
  const refusals: unknown[] = [];
  for (const { compute_superuser: login } of logins) {
    try {
      await withPostgres({ hostaddr, port, ...login }, signal, (session) =>
        setSuperuserPassword(session, wanted.compute_superuser),
      );
      return;
    } catch (error) {
      if (!(error instanceof EngineSqlError) || error.sqlState !== invalidPassword) throw error;
      refusals.push(error);
    }
  }
  throw refusals[0];
}

const invalidPassword = '28P01';

async function record(
  { services, signal }: Context,
  { clusterId: id }: RotatePasswordsPrepared,
  accounts: RotatedAccounts,
): Promise<void> {
  const { credentials, database, storageNodes } = services.catalog;
  const cluster = clusterId(id);
  await database.write(async (sql) => {
    for (const [purpose, account] of Object.entries(accounts))
      await credentials.put(sql, clusterScope(cluster), purpose, account);
    await storageNodes.setMonitor(sql, cluster, accounts.monitor);
    await topologyChanged(sql, cluster);
  }, signal);
}

/** A compute node that does not answer gets the passwords when it does (`ComputeWatch`). */
async function inform(context: Context, { id, name }: ComputeNode): Promise<void> {
  const { services, signal } = context;
  const informed = await answerOf(signal, async () => {
    await pushTopology(services.catalog, computeNodeId(id), signal);
    return true;
  });
  if (informed === null) await context.note(`${name} does not answer, and gets the new passwords later`);
}
