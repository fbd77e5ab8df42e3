import { newBackupKey } from '../../../catalog/backups/backup-keys.ts';
import { metadataPurpose, newMetadataAccount } from '../../../catalog/compute-access.ts';
import { clusterScope } from '../../../catalog/trust/credentials.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import { noteAboutKey } from '../../clusters/backup-key.ts';
import { newClusterAccounts, newProxyAccount } from '../../nodes/accounts.ts';
import type { Context } from '../../clusters/orders.ts';
import { wantedMysqlProxy } from '../../clusters/proxy-settings.ts';
import type { ClusterOrder } from '../context.ts';
import type { CreateClusterParas } from '../parameters.ts';

/** Creates the cluster's row, its log tables and the passwords of all its accounts. */
export function register(order: ClusterOrder): Step<Services> {
  const { clusterName } = order.prepared;
  return {
    kind: 'step',
    key: 'register',
    title: `register ${clusterName} in the catalog`,
    deadlineMs: 60_000,
    async run(context) {
      const { services, signal } = context;
      const { catalog } = services;
      const id = await catalog.clusters.insert(
        {
          name: clusterName,
          nickName: order.paras.nick_name ?? clusterName,
          haMode: order.paras.ha_mode,
        },
        signal,
      );
      const { computerUser: user } = order;
      const usual = services.applicationPassword === 'user name' ? user : undefined;
      const application = { user, password: order.paras.computer_password ?? usual };
      const scope = clusterScope(id);
      const accounts = newClusterAccounts(application);
      await catalog.credentials.putMissing(
        scope,
        {
          ...accounts,
          [metadataPurpose]: newMetadataAccount(id),
          ...(wantedMysqlProxy(order.paras) !== undefined ? { proxy: newProxyAccount() } : {}),
        },
        signal,
      );
      const metadata = (await catalog.credentials.read(scope, signal)).get(metadataPurpose);
      if (metadata !== undefined) await catalog.computeAccess.allow(clusterName, metadata, signal);
      await catalog.database.write(
        (sql) => catalog.clusterLogs.begin(sql, clusterName, accounts.compute_superuser.user),
        signal,
      );
      await giveBackupKey(context, order.paras, id);
      return { clusterId: id };
    },
    async undo({ services, signal }) {
      const { database, clusters, backupKeys } = services.catalog;
      await database.write(async (sql) => {
        const made = await clusters.findByName(sql, clusterName);
        if (made !== undefined) await backupKeys.remove(sql, made.id);
      }, signal);
      await clusters.removeByName(clusterName, signal);
    },
  };
}

async function giveBackupKey(
  context: Context,
  { backup_encrypt_key: text, enable_backup_encrypt: isOn = text !== undefined }: CreateClusterParas,
  cluster: ClusterId,
): Promise<void> {
  if (!isOn) return;
  const { services, signal } = context;
  const { database, backupKeys } = services.catalog;
  const known = await database.read((sql) => backupKeys.find(sql, cluster), signal);
  const key = known ?? (await newBackupKey(text, undefined));
  await database.write((sql) => backupKeys.put(sql, cluster, key), signal);
  await noteAboutKey(context, cluster, { given: text, untaken: key.untaken });
}
