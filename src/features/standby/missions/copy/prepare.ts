import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { isInUse } from '../../../../base/core/model.ts';
import { addressList, identifier } from '../../../../base/core/parameters/fields.ts';
import { parasViolation } from '../../../../base/core/parameters/violation.ts';
import { prepareAddShards } from '../../../../control/missions/add-shards/prepare.ts';
import {
  addShardsPrepared,
  type AddShardsPrepared,
} from '../../../../control/missions/add-shards/prepared.ts';
import { requireWholeCluster, type ShapeRules } from '../../../../control/missions/clusters/admit-change.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { removalOf } from '../../../../control/missions/delete-shard/prepare.ts';
import { deleteShardPrepared } from '../../../../control/missions/delete-shard/prepared.ts';
import { promises } from '../../../../control/missions/placing/promised-nodes.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { sideNow, type Scope } from '../pair/sides.ts';
import { findingsOf, workOf, type Finding } from './findings.ts';

const code = 70_001;
const codes = { invalid: code };

export const copyShardsParas = Type.Object({
  cluster_id: identifier({ description: 'Id of the standby cluster.', codes }),
  shard_id: Type.Optional(
    identifier({
      description: 'A shard of the standby cluster that is copied again, although it could follow.',
      codes,
    }),
  ),
  storage_iplists: Type.Optional(
    addressList({
      description:
        'Machines for the nodes of new shards. Default: those of the present storage nodes of the cluster.',
      codes: { invalid: 70_184 },
    }),
  ),
});
export type CopyShardsParas = Static<typeof copyShardsParas>;

const copiedShards = Type.Array(Type.Object({ name: Type.String(), peer: Type.Integer() }));

export const copyShardsPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  /** Shards that the job makes. */
  added: Type.Optional(Type.Object({ decisions: addShardsPrepared, shards: copiedShards })),
  promised: promises,
  /** Shards whose data it replaces. */
  copied: copiedShards,
  /** The shards of the peer for which the standby has usable data. */
  whole: Type.Array(Type.Integer()),
  removed: Type.Array(deleteShardPrepared),
});
export type CopyShardsPrepared = Static<typeof copyShardsPrepared>;

export function copyShardsRules({ cluster_id: id, shard_id: shard }: CopyShardsParas): ShapeRules {
  return {
    clusterId: id,
    codes: { unknown: code, withoutMemo: code },
    check: ({ shards }) =>
      shard === undefined || shards.some((own) => own.id === shard)
        ? []
        : [parasViolation('shard_id', shard, `must be a shard of cluster ${String(id)}`, code)],
  };
}

/** @throws KlusterError pair_not_found, pair_wrong_state */
export async function copyingSide(scope: Scope, paras: CopyShardsParas): Promise<Side> {
  const side = await sideNow(scope, paras.cluster_id);
  const cluster = `cluster ${String(side.cluster)}`;
  if (side.state !== 'running' && side.state !== 'alone')
    throw new KlusterError('pair_wrong_state', `${cluster} copies no shards while it is ${side.state}`);
  if (side.role === 'primary' && paras.shard_id !== undefined)
    throw new KlusterError(
      'pair_wrong_state',
      `${cluster} is the primary cluster: only the shards of a standby can be copied again`,
    );
  return side;
}

export async function prepareCopyShards(
  context: Context,
  paras: CopyShardsParas,
): Promise<CopyShardsPrepared> {
  const whole = await requireWholeCluster(context.services, copyShardsRules(paras), context.signal);
  const side = await copyingSide(context, paras);
  const wished = side.shards
    .filter(({ own }) => own === paras.shard_id)
    .map(({ peer, start }): Finding => ({ peer, start, lost: 'this was requested', isGone: false }));
  const findings = [...(await findingsOf(context, side)), ...wished];
  const work = await workOf(context, side, findings);
  const copied = work.copied.map(({ own, peer }) => ({
    name: whole.shards.find(({ id }) => id === own)?.name ?? '',
    peer,
  }));
  for (const { name, peer } of copied) {
    const why = findings.find((finding) => finding.peer === peer && finding.lost !== null)?.lost;
    if (typeof why === 'string') await context.note(`${name} is copied again: ${why}`);
  }
  const decisions = work.added.length === 0 ? null : await placeShards(context, paras, work.added.length);
  const shards = work.added.map((peer, index) => ({ name: decisions?.shards[index]?.name ?? '', peer }));
  return {
    clusterId: whole.cluster.id,
    clusterName: whole.cluster.name,
    ...(decisions !== null && { added: { decisions, shards } }),
    promised: decisions?.promised ?? [],
    copied,
    whole: side.shards.filter(({ state }) => state === 'following').map(({ peer }) => peer),
    removed: await Promise.all(work.removed.map((id) => removalOf(context, whole, id))),
  };
}

/** Other machines of the installation may be at the site of the primary cluster. */
async function placeShards(
  context: Context,
  paras: CopyShardsParas,
  shards: number,
): Promise<AddShardsPrepared> {
  const { cluster } = await sideNow(context, paras.cluster_id);
  const nodes = (
    await context.services.catalog.readStorageNodes({ clusterId: cluster }, context.signal)
  ).filter(isInUse);
  return prepareAddShards(context, {
    cluster_id: cluster,
    shards,
    nodes: nodes.filter(({ shardId }) => shardId === nodes[0]?.shardId).length,
    storage_iplists: paras.storage_iplists ?? [...new Set(nodes.map(({ hostaddr }) => hostaddr))],
  });
}
