import type { Account } from '../../../../base/core/agent-protocol.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { sealedAccounts } from '../../../../control/missions/nodes/node-specs.ts';
import { accountsOf, storagePurposes, type RotatedAccounts, type Version } from './accounts.ts';
import { membersOf, type RotatePasswordsPrepared } from './parameters.ts';

/** Agents need the accounts when they replace the data of a node. */
export function storeOnMachines(prepared: RotatePasswordsPrepared): Step<Services> {
  const store = async (context: Context, version: Version): Promise<void> => {
    const { services, signal } = context;
    const accounts = await accountsOf(context, prepared, version);
    const { nodes, comps } = await membersOf(context, prepared);
    const storage = storagePurposes.map((purpose): Account => ({ purpose, ...loginOf(accounts[purpose]) }));
    const compute: Account[] = [{ purpose: 'management', ...loginOf(accounts.compute_superuser) }];
    const send = async (
      node: (typeof nodes | typeof comps)[number],
      own: readonly Account[],
    ): Promise<void> =>
      services.agents.of(node).setAccounts(node.instanceId, sealedAccounts(services, node, own), { signal });
    for (const node of nodes) await send(node, storage);
    for (const comp of comps) await send(comp, compute);
  };
  return {
    kind: 'step',
    key: 'machines',
    title: 'store the new passwords on the machines',
    deadlineMs: 120_000,
    retry: restartRetry,
    async run(context) {
      await store(context, 'next');
      return null;
    },
    undo: (context) => store(context, 'former'),
  };
}

const loginOf = ({ user, password }: RotatedAccounts['management']) => ({ user, password });
