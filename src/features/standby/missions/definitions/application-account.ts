/** Both sides have the same account for applications. Proxies, consoles and new compute nodes take it from the catalog. */
import Type from 'typebox';
import type { Catalog } from '../../../../control/catalog/catalog.ts';
import type { Sql } from '../../../../control/catalog/database/sql.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import { clusterScope, type Credential } from '../../../../control/catalog/trust/credentials.ts';
import { appendStatements } from '../../catalog/followed-rows.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { peerOf, sideNow, type Scope } from '../pair/sides.ts';
import { loggedCluster, requirePrimary } from './metadata-log.ts';
import { emptyDefinitions, peerRetry } from './remake.ts';

const applicationCall = definePeerCall({
  name: 'application-account',
  change: null,
  request: Type.Object({}),
  answer: Type.Object({ user: Type.String(), password: Type.String() }),
  deadlineMs: 10_000,
});

export const applicationHandler = definePeerHandler(applicationCall, async ({ services, side, signal }) => {
  requirePrimary(side);
  const { user, password } = (await readClusterAccounts(services, side.cluster, signal)).application;
  return { user, password };
});

/** The account that the standby had before, for an undo. */
const formerPurpose = 'former_application';

async function store(catalog: Catalog, sql: Sql, cluster: ClusterId, account: Credential): Promise<void> {
  await catalog.credentials.put(sql, clusterScope(cluster), 'application', account);
  await catalog.computeNodes.setApplication(sql, cluster, account);
}

/** The primary may have a role of this name, with other rights. Later compute nodes do not have it to begin with. */
function dropRole(user: string): readonly string[] {
  const role = quoteIdentifier(user);
  return [`CREATE ROLE ${role}`, `DROP OWNED BY ${role}`, `DROP ROLE ${role}`];
}

async function adopt(scope: Scope, id: ClusterId): Promise<void> {
  const { catalog } = scope.services;
  const peer = await peerOf(scope, await sideNow(scope, id));
  const account = await peer.call(applicationCall, {}, scope.signal);
  const cluster = await loggedCluster(scope, id);
  await catalog.database.write(async (sql) => {
    const own = await catalog.credentials.find(sql, clusterScope(id), 'application');
    if (own === undefined || (own.user === account.user && own.password === account.password)) return;
    await catalog.credentials.put(sql, clusterScope(id), formerPurpose, own);
    await store(catalog, sql, id, account);
    if (own.user !== account.user) await appendStatements(sql, cluster, dropRole(own.user));
  }, scope.signal);
}

/** For `create_rcr`, before the follower starts. Its undo leaves a cluster without definitions, with its own account. */
export function beginDefinitionsStep(id: ClusterId): Step<Services> {
  return {
    kind: 'step',
    key: 'account',
    title: "take the primary's account for applications",
    deadlineMs: 600_000,
    retry: peerRetry,
    async run(context) {
      await adopt(context, id);
      return null;
    },
    async undo(context) {
      const { catalog } = context.services;
      await catalog.database.write(async (sql) => {
        const former = await catalog.credentials.find(sql, clusterScope(id), formerPurpose);
        if (former !== undefined) await store(catalog, sql, id, former);
      }, context.signal);
      await emptyDefinitions(context, id);
    },
  };
}
