import { throwIfAny, violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import type { Shard } from '../../../../base/core/model.ts';
import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { findWholeCluster } from '../../../../control/missions/clusters/whole-cluster.ts';
import { passingServers } from '../../../../control/missions/shapes/passing-servers.ts';
import {
  readVariables,
  seriesIn,
  type ClusterVariables,
  type NodeVariables,
  type Scope,
} from '../../../../control/missions/shapes/read-variables.ts';
import {
  readShape,
  type Shape,
  type Variables,
  type WantedShape,
} from '../../../../control/missions/shapes/shape.ts';
import { restoreCode, restoreViolation } from '../restore/choose-backup.ts';
import type { CloneOrder } from './parameters.ts';

/** The cluster that is copied. */
export interface Source {
  readonly id: number;
  /** Its nick name. */
  readonly name: string;
  /** Newest first. */
  readonly backups: readonly Backup[];
  readonly isEncrypted: boolean;
  /** Null if only its backups are left. */
  readonly present: {
    readonly shape: Shape;
    readonly shards: readonly Shard[];
    readonly variables: ClusterVariables;
  } | null;
}

/** @throws KlusterError invalid_parameters */
export async function readSource(scope: Scope, order: CloneOrder): Promise<Source> {
  const { catalog } = scope.services;
  const id = clusterId(order.cluster_id);
  const { found, ...stored } = await catalog.database.read(async (sql) => {
    const common = {
      backups: await catalog.backups.list(sql, id),
      isEncrypted: (await catalog.backupKeys.find(sql, id))?.isUsed === true,
    };
    if ((await catalog.clusters.find(sql, id)) === undefined) return { ...common, found: null };
    const whole = await findWholeCluster(catalog, sql, id, {
      unknown: restoreCode,
      withoutMemo: restoreCode,
    });
    if ('rule' in whole) throw violationsError([whole]);
    // A shard that is being replaced may still have tables.
    const parts = { shards: await catalog.shards.listFull(sql, id), passing: await passingServers(sql) };
    return { ...common, found: { whole, ...(await readShape(catalog, sql, whole, parts)) } };
  }, scope.signal);
  if (found !== null) {
    const { whole, shape, shards } = found;
    const variables = await readVariables(scope, whole, shards);
    return { ...stored, id, name: whole.cluster.nickName, present: { shape, shards, variables } };
  }
  const [newest] = stored.backups;
  if (newest === undefined)
    throw violationsError([
      restoreViolation('cluster_id', id, 'must be a cluster, or a deleted one that has backups'),
    ]);
  throwIfAny(
    (['restore_time', 'ha_mode'] as const)
      .filter((name) => order[name] === undefined)
      .map((name) => ({
        ...restoreViolation(name, '', `is required, because only the backups of ${newest.nickName} are left`),
        value: undefined,
      })),
  );
  return { ...stored, id, name: newest.nickName, present: null };
}

/**
 * The present shape of the source, with the shards of the copied time.
 * @param shardIds of the source
 */
export function cloneShape(
  { name, present }: Source,
  shardIds: readonly number[],
  order: CloneOrder,
): { readonly wanted: WantedShape & Pick<Shape, 'settings'>; readonly notes: readonly string[] } {
  const notes = new Set<string>();
  if (present === null)
    notes.add(`only the backups of ${name} are left, so the clone gets default sizes and variables`);
  const variablesOf = (what: string, nodes: readonly NodeVariables[] | undefined): Variables => {
    const [first] = nodes ?? [];
    if (nodes?.length === 0) notes.add(`the variables of ${what} are not copied: no node answers`);
    for (const secret of first?.secret ?? [])
      notes.add(`${secret} is not copied, because it may be a secret: set it again`);
    for (const size of (nodes ?? []).flatMap(({ sizes }) => sizes))
      notes.add(`${size} of ${what} is not copied: the clone has the size of the whole cluster`);
    return first?.own ?? new Map();
  };
  const { fullsync_level: level, ...settings } = present?.shape.settings ?? {
    ha_mode: 'no_rep' as const,
    comps: 1,
  };
  const {
    ha_mode: mode = settings.ha_mode,
    comps = settings.comps,
    storage_iplists,
    computer_iplists,
  } = order;
  const version = order.mysql_version ?? (present === null ? undefined : seriesIn(present.variables));
  const isAlike = mode === present?.shape.settings.ha_mode;
  const shards = shardIds.map((id) => {
    // A shard that was deleted since takes after the first one.
    const place = Math.max(0, present?.shards.findIndex((shard) => shard.id === id) ?? 0);
    const variables = variablesOf(present?.shards[place]?.name ?? '', present?.variables.shards[place]);
    return {
      ...(isAlike && present?.shape.shards[place]),
      variables: new Map(
        [...variables].filter(([variable]) => mode === 'mgr' || !variable.startsWith('group_replication_')),
      ),
    };
  });
  const variables = variablesOf('the compute nodes', present?.variables.comps);
  return {
    wanted: {
      settings: {
        ...settings,
        ha_mode: mode,
        comps,
        ...(isAlike && level !== undefined && { fullsync_level: level }),
        ...(version !== undefined && { mysql_version: version }),
        ...(storage_iplists && { storage_iplists }),
        ...(computer_iplists && { computer_iplists }),
      },
      shards,
      variables,
    },
    notes: [...notes],
  };
}
