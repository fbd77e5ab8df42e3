import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { parseHostPort } from '../../../../base/core/parameters/address.ts';
import { identifier, metadataKeyword, text } from '../../../../base/core/parameters/fields.ts';
import { parasError } from '../../../../base/core/parameters/violation.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import type { Side, SideRole } from '../../../../base/core/pairs/side.ts';
import { readSides, type Scope } from './sides.ts';

export const codes = { invalid: 70_005 };
export const clusterCodes = { missing: 70_503, invalid: 70_503 };

/** How the published API names a cluster of any installation. */
export const clusterInfo = (description: string) =>
  Type.Object(
    {
      meta_db: Type.Optional(
        text({
          description: 'The metadata servers of its installation, as `ip:port,…`. Nothing connects to them.',
          maxLength: 2048,
          codes,
        }),
      ),
      cluster_id: identifier({ description: 'Its id in this installation.', codes }),
    },
    { description, [metadataKeyword]: { codes, secret: false } },
  );
export type ClusterInfo = Static<ReturnType<typeof clusterInfo>>;

/** The parameters of all job types for an existing pair. */
export const pairFields = {
  cluster_id: identifier({ description: 'A cluster of the pair in this installation.', codes: clusterCodes }),
  master_info: Type.Optional(
    clusterInfo(
      'The primary cluster, as `{meta_db, cluster_id}`. The job is refused unless `cluster_id` is its standby.',
    ),
  ),
  slave_info: Type.Optional(
    clusterInfo(
      'The standby cluster, as `{meta_db, cluster_id}`. The job is refused unless `cluster_id` is its primary.',
    ),
  ),
  rcr_id: Type.Optional(
    identifier({ description: 'The id of the pair. The job is refused if it has another one.', codes }),
  ),
};
export type PairParas = Static<Type.TObject<typeof pairFields>>;

const addressesIn = (metaDb: string): readonly string[] =>
  metaDb.split(',').flatMap((item) => {
    const address = parseHostPort(item.trim());
    return address === undefined ? [] : [colonAddress(address)];
  });

/** One common address is enough, because the servers of an installation change. */
export const namesInstallation = ({ meta_db: given }: ClusterInfo, metaDb: string): boolean =>
  given === undefined || addressesIn(given).some((address) => addressesIn(metaDb).includes(address));

export const ownMetaDb = ({ services: { catalog }, signal }: Scope): Promise<string> =>
  catalog.database.read(
    async (sql) => (await catalog.metadataNodes.list(sql)).map(colonAddress).join(','),
    signal,
  );

/** The locks of a job that changes a pair: those of its clusters in this installation. */
export const pairLocks = ({ cluster, isLocal, peer }: Side): readonly string[] =>
  [cluster, ...(isLocal ? [peer.cluster] : [])].map((id) => `cluster:${String(id)}`);

/** The cluster that `master_info` or `slave_info` names. */
interface Other {
  readonly field: string;
  readonly role: SideRole;
  readonly info: ClusterInfo;
}

function otherOf({ master_info: primary, slave_info: standby }: PairParas): Other | undefined {
  if (primary !== undefined && standby !== undefined)
    throw parasError('slave_info', standby, 'must be left out if master_info is given', codes.invalid);
  if (primary !== undefined) return { field: 'master_info', role: 'primary', info: primary };
  return standby === undefined ? undefined : { field: 'slave_info', role: 'standby', info: standby };
}

/** Consoles name the sides by their roles, whichever site they ask. So `cluster_id` may belong to the peer. */
function sideWith(
  sides: readonly Side[],
  cluster: number,
  { field, role, info }: Other,
  metaDb: string,
): Side {
  const isPeer = (side: Side): boolean =>
    side.cluster === cluster &&
    side.peer.cluster === info.cluster_id &&
    namesInstallation(info, side.peer.metaDb);
  const isOwn = (side: Side): boolean =>
    side.peer.cluster === cluster && side.cluster === info.cluster_id && namesInstallation(info, metaDb);
  // Both sites may use the same ids, so only `meta_db` can say that the ids are meant the other way round.
  const named = sides.find(isPeer) ?? (info.meta_db === undefined ? undefined : sides.find(isOwn));
  if (named !== undefined && (named.role === role) !== isPeer(named)) return named;
  const names = `cluster ${String(cluster)} and the cluster ${String(info.cluster_id)} of ${field}`;
  // A request that is repeated after a switch must not switch back.
  if (named !== undefined)
    throw new KlusterError(
      'pair_wrong_state',
      `${names} are a pair, but the latter is not the ${role} cluster`,
    );
  throw new KlusterError('pair_not_found', `${names} are no pair`);
}

/**
 * The side of this installation that a request names. Within one installation it is that of `cluster_id`.
 * @throws KlusterError pair_not_found, pair_wrong_state, invalid_parameters
 */
export async function namedSide(scope: Scope, paras: PairParas): Promise<Side> {
  const { cluster_id: cluster, rcr_id: id } = paras;
  const other = otherOf(paras);
  const all = await readSides(scope, async (sides, sql) => {
    if (other === undefined) await requireCluster(scope.services.catalog, sql, cluster);
    return sides.list(sql);
  });
  const side =
    other === undefined
      ? all.find((one) => one.cluster === cluster)
      : sideWith(all, cluster, other, await ownMetaDb(scope));
  if (side === undefined)
    throw new KlusterError('pair_not_found', `cluster ${String(cluster)} is in no pair`);
  if (id !== undefined && id !== side.rcrId)
    throw parasError(
      'rcr_id',
      id,
      `must be ${String(side.rcrId)}, the id of the cluster's pair`,
      codes.invalid,
    );
  return side;
}
