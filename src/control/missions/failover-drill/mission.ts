import Type from 'typebox';
import { Check } from 'typebox/value';
import type { Catalog } from '../../catalog/catalog.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import { identifier, text } from '../../../base/core/parameters/fields.ts';
import { isInUse, underscoreAddress, type Cluster, type Shard } from '../../../base/core/model.ts';
import { defineMission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import { settledDiagnosis } from '../nodes/settled-diagnosis.ts';
import { readShard } from '../nodes/shard-now.ts';
import { requireCluster, requireShard } from '../shard-parameters.ts';
import { drillPlan, drillPrepared, drillResult, stepPaths } from './plan.ts';
import { parasError } from '../../../base/core/parameters/violation.ts';

/** In ms, for the checks before a job is accepted. */
const admitMs = 20_000;

const drillParas = Type.Object({
  cluster_id: identifier({ description: 'The cluster.', codes: { missing: 70_503, invalid: 70_503 } }),
  shard_id: identifier({ description: 'The shard.', codes: { missing: 70_024, invalid: 70_024 } }),
  confirm: text({
    description:
      'The name or nick name of the cluster, because its applications cannot write for some seconds.',
    maxLength: 128,
    codes: { missing: 70_503, invalid: 70_503 },
    example: 'shop',
  }),
});
type DrillParas = Type.Static<typeof drillParas>;

/** Kills the primary of a shard on purpose, and reports what an application noticed. */
export const failoverDrill = defineMission<Services>()({
  jobType: 'failover_drill',
  aliases: [],
  touches: 'named clusters',
  summary: 'Test the failover of a shard: kill its primary while rows are written',
  paras: drillParas,
  prepared: drillPrepared,
  example: { cluster_id: '1', shard_id: '1', confirm: 'shop' },
  doneText: 'OK',

  async admit(services, paras) {
    const { database, imports } = services.catalog;
    // The drill makes its table there.
    await database.read((sql) => imports.requireNone(sql, paras.cluster_id, 'postgres'));
    await requireDrillable(services, paras, AbortSignal.timeout(admitMs));
    return { admitted: true, locks: [`cluster:${String(paras.cluster_id)}`] };
  },

  async prepare({ services, signal }, paras) {
    const shard = await requireDrillable(services, paras, signal);
    const { primary } = await readShard(services, shard.id, signal);
    const { id, instanceId, hostaddr, port, agentPort } = primary;
    return {
      clusterId: paras.cluster_id,
      shardId: shard.id,
      shardName: shard.name,
      primary: { id, instanceId, hostaddr, port, agentPort },
    };
  },

  plan: (_, prepared) => drillPlan(prepared),

  attachment({ prepared, steps }) {
    if (!Check(drillPrepared, prepared)) return null;
    const result = steps.find(({ path }) => path === stepPaths.strike)?.output;
    return {
      old_master_host: underscoreAddress(prepared.primary),
      ...(!Check(drillResult, result)
        ? {}
        : {
            new_master_host: result.newPrimary,
            outage_ms: result.outageMs,
            writes: result.writes,
            lost_writes: result.lost,
          }),
    };
  },
});

/** @throws KlusterError invalid_parameters if a failover would not succeed, or would surprise somebody */
async function requireDrillable(services: Services, paras: DrillParas, signal: AbortSignal): Promise<Shard> {
  const { catalog } = services;
  const shard = await catalog.database.read((sql) => requireRecorded(catalog, sql, paras), signal);
  const diagnosis = await settledDiagnosis(services, shard.id, signal);
  if (diagnosis?.state !== 'healthy') {
    const reason = diagnosis?.reason ?? 'it was not checked yet';
    throw parasError('shard_id', paras.shard_id, `must be a healthy shard: ${reason}`, 70_027);
  }
  return shard;
}

/** Checks what the catalog knows. */
async function requireRecorded(
  catalog: Catalog,
  sql: Sql,
  { cluster_id: id, shard_id: shardId, confirm }: DrillParas,
): Promise<Shard> {
  const cluster = await requireCluster(catalog, sql, id);
  const shard = await requireShard(catalog, sql, { cluster, id: shardId });
  if (confirm !== cluster.name && confirm !== cluster.nickName)
    throw parasError('confirm', confirm, `must be the name of the cluster: ${cluster.nickName}`, 70_503);
  if (cluster.haMode === 'no_rep')
    throw parasError(
      'cluster_id',
      id,
      `must be a cluster with replicas: ${cluster.name} has ha_mode no_rep`,
      70_514,
    );
  const suspended = (await catalog.noSwitches.list(sql, id)).some(
    (one) => one.shardId === null || one.shardId === shard.id,
  );
  if (suspended)
    throw parasError('shard_id', shardId, 'must be a shard whose failover is not suspended', 70_027);
  if (shard.acknowledgements < shard.fullsyncLevel) {
    const rule = 'must not be degraded: its commits wait for too few replicas';
    throw parasError('shard_id', shardId, rule, 70_027);
  }
  const nodes = (await catalog.storageNodes.list(sql, { shardId: shard.id })).filter(isInUse).length;
  const enough = nodesForDrill(cluster, shard);
  if (nodes < enough) {
    const rule = `must be a shard with at least ${String(enough)} nodes: with ${String(nodes)}, writes would wait until the killed one is back, and perhaps until all data are copied to it`;
    throw parasError('shard_id', shardId, rule, 70_027);
  }
  return shard;
}

/** Without its primary, the shard must still have a majority, or enough replicas to acknowledge commits. */
function nodesForDrill({ haMode }: Pick<Cluster, 'haMode'>, { fullsyncLevel }: Shard): number {
  return haMode === 'mgr' ? 3 : fullsyncLevel + 2;
}
