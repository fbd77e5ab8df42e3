import { metadataPurpose } from '../../../../control/catalog/compute-access.ts';
import {
  clusterScope,
  passwordChangeScope,
  type Credential,
} from '../../../../control/catalog/trust/credentials.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { generatePassword } from '../../../../base/core/trust/seal.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { RotatePasswordsPrepared } from './parameters.ts';

/** Accounts on the storage nodes. The manager's own is the last, so a node that has its new password has all. */
export const storagePurposes = ['replication', 'compute', 'monitor', 'management'] as const;

const purposes = [...storagePurposes, 'compute_superuser', metadataPurpose] as const;

export type RotatedAccounts = Readonly<Record<(typeof purposes)[number], Credential>>;

/** The passwords before the job, or after it. */
export type Version = 'former' | 'next';

type Of = Pick<RotatePasswordsPrepared, 'clusterId'>;

/** Chooses the new passwords and stores them with the present ones, so that the job can continue after a crash. */
export async function choosePasswords({ services, signal }: Context, { clusterId: id }: Of): Promise<void> {
  const { credentials, database } = services.catalog;
  const cluster = clusterId(id);
  await database.write(async (sql) => {
    const present = await credentials.list(sql, clusterScope(cluster));
    for (const purpose of purposes) {
      const former = present.get(purpose);
      if (former === undefined)
        throw new KlusterError('metadata', `cluster ${String(id)} has no ${purpose} account in the catalog`);
      const next = { user: former.user, password: generatePassword() };
      await credentials.put(sql, passwordChangeScope(cluster), `former_${purpose}`, former);
      await credentials.put(sql, passwordChangeScope(cluster), `next_${purpose}`, next);
    }
  }, signal);
}

/** @throws KlusterError metadata when they were not chosen, or forgotten */
export async function accountsOf(
  { services, signal }: Context,
  { clusterId: id }: Of,
  version: Version,
): Promise<RotatedAccounts> {
  const stored = await services.catalog.credentials.read(passwordChangeScope(clusterId(id)), signal);
  const account = (purpose: (typeof purposes)[number]): Credential => {
    const found = stored.get(`${version}_${purpose}`);
    if (found !== undefined) return found;
    throw new KlusterError(
      'metadata',
      `the catalog has no ${version} password of ${purpose} for cluster ${String(id)}`,
    );
  };
  return {
    replication: account('replication'),
    compute: account('compute'),
    monitor: account('monitor'),
    management: account('management'),
    compute_superuser: account('compute_superuser'),
    [metadataPurpose]: account(metadataPurpose),
  };
}

export async function forgetPasswords({ services, signal }: Context, { clusterId: id }: Of): Promise<void> {
  const { credentials, database } = services.catalog;
  await database.write((sql) => credentials.removeScope(sql, passwordChangeScope(clusterId(id))), signal);
}
