import { randomBytes } from 'node:crypto';
import Type, { type Static } from 'typebox';
import { KlusterError, violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, shardId } from '../../../../base/core/ids.ts';
import { identifier, text } from '../../../../base/core/parameters/fields.ts';
import { parasError } from '../../../../base/core/parameters/violation.ts';
import { readUserTables } from '../../../../base/engines/mysql/user-tables.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import { parseInvitation } from '../../core/invitation.ts';
import type { PeerAccess } from '../../../../base/core/pairs/peer.ts';
import { ClusterView } from '../../../../base/core/pairs/side.ts';
import { clusterText, mismatches } from '../../../../base/core/pairs/suitability.ts';
import { freeCluster, invitingPrimary, localPrimary, type WantedPrimary } from '../pair/joining.ts';
import { secondsField } from '../keep/modify.ts';
import { clusterCodes, clusterInfo, codes, namesInstallation, ownMetaDb } from '../pair/named-side.ts';
import type { Scope } from '../pair/sides.ts';

export const createParas = Type.Object({
  cluster_id: identifier({
    description: 'The standby: an empty cluster with as many shards as the primary cluster.',
    codes: clusterCodes,
    example: '2',
  }),
  master_info: Type.Optional(
    clusterInfo(
      'The primary cluster, as `{meta_db, cluster_id}`. Without `meta_db` it belongs to this installation.',
    ),
  ),
  invitation: Type.Optional(
    text({
      description: 'For a primary cluster of another installation: what invite_rcr has answered there.',
      maxLength: 16_384,
      secret: true,
      codes,
    }),
  ),
  delay_sync: secondsField('The standby applies each change this much later. Default: 0.', '15m'),
  sync_host_delay: secondsField('A longer lag, beside the delay, raises an alarm. Default: 60.', '1m'),
});
export type CreateParas = Static<typeof createParas>;

export const CreatePrepared = Type.Object({
  pair: Type.String(),
  primary: ClusterView,
  standby: ClusterView,
});
export type CreatePrepared = Static<typeof CreatePrepared>;

/** @throws KlusterError invalid_parameters */
export function invitationOf({ invitation }: CreateParas): PeerAccess | undefined {
  if (invitation === undefined) return undefined;
  const access = parseInvitation(invitation);
  if (access !== undefined) return access;
  const rule = 'must be the whole text that invite_rcr has answered';
  throw violationsError([{ field: 'paras.invitation', value: '********', rule, code: codes.invalid }]);
}

/** @throws KlusterError invalid_parameters */
export function wantedPrimary(scope: Scope, paras: CreateParas): WantedPrimary {
  const invitation = invitationOf(paras);
  if (invitation !== undefined) return invitingPrimary(scope, invitation);
  if (paras.master_info !== undefined) return localPrimary(scope, paras.master_info.cluster_id);
  const rule = 'master_info or invitation is required';
  throw violationsError([{ field: 'paras.master_info', value: undefined, rule, code: codes.invalid }]);
}

async function describePrimary(scope: Scope, paras: CreateParas): Promise<ClusterView> {
  const { master_info: info, cluster_id: standby } = paras;
  const wanted = wantedPrimary(scope, paras);
  const refusal = (rule: string): KlusterError => parasError('master_info', info, rule, codes.invalid);
  if (wanted.isLocal && info !== undefined) {
    if (!namesInstallation(info, await ownMetaDb(scope)))
      throw refusal(
        'names another installation, so the request needs an invitation: invite_rcr makes one there',
      );
    if (info.cluster_id === standby) throw refusal('must name another cluster than cluster_id');
  }
  const primary = await wanted.describe();
  if (info !== undefined && (info.cluster_id !== primary.cluster || !namesInstallation(info, primary.metaDb)))
    throw refusal(`must be left out or agree with the invitation, which is from ${clusterText(primary)}`);
  return primary;
}

/** Why the cluster is not empty; undefined if it is. */
async function contentOf({ services, signal }: Scope, { cluster, clusterName, shards }: ClusterView) {
  const { database, clusterLogs, imports } = services.catalog;
  const hasDefinitions = await database.read(async (sql) => {
    await imports.requireNone(sql, cluster);
    return clusterLogs.hasDefinitions(sql, clusterName);
  }, signal);
  if (hasDefinitions) return 'it must be new, but DDL statements have run on it';
  for (const { id, name } of shards) {
    const { access, primary } = await readShard(services, shardId(id), signal);
    const [table] = await access.mysql(primary, signal, readUserTables);
    if (table !== undefined) return `it must be empty, but ${name} has ${table.database}.${table.table}`;
  }
  return undefined;
}

/** @throws KlusterError standby_unsuited */
export async function requireSuited(
  scope: Scope,
  { primary, standby }: Omit<CreatePrepared, 'pair'>,
): Promise<void> {
  const content = await contentOf(scope, standby);
  const reasons = [...mismatches(primary, standby), ...(content === undefined ? [] : [content])];
  if (reasons.length === 0) return;
  throw new KlusterError(
    'standby_unsuited',
    `${clusterText(standby)} cannot become the standby of ${clusterText(primary)}: ${reasons.join('; ')}`,
  );
}

export async function prepareCreate(scope: Scope, paras: CreateParas): Promise<CreatePrepared> {
  const { catalog } = scope.services;
  await catalog.database.read((sql) => requireCluster(catalog, sql, paras.cluster_id), scope.signal);
  const primary = await describePrimary(scope, paras);
  const standby = await freeCluster(scope, clusterId(paras.cluster_id));
  if (paras.invitation !== undefined && primary.authority === standby.authority)
    throw parasError(
      'invitation',
      '********',
      'is from this installation: use it at the other site, or name the primary cluster with master_info (--primary)',
      codes.invalid,
    );
  await requireSuited(scope, { primary, standby });
  return { pair: randomBytes(8).toString('hex'), primary, standby };
}
