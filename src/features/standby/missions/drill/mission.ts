import Type, { type Static } from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { text } from '../../../../base/core/parameters/fields.ts';
import { parasError } from '../../../../base/core/parameters/violation.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { noPair } from '../../../../control/catalog/pairs/sides.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { readPairs } from '../../../../control/queries/pairs.ts';
import { clusterCodes, namedSide, pairFields } from '../pair/named-side.ts';
import { admitMs } from '../pair/other-jobs.ts';
import { readSides, type Scope } from '../pair/sides.ts';
import { manualswRcr } from '../switch/switch-mission.ts';
import { drillPaths, drillPlan, SwitchResult } from './plan.ts';

const drillParas = Type.Object({
  cluster_id: { ...pairFields.cluster_id, description: 'The primary cluster.' },
  confirm: text({
    description:
      'The name or nick name of the cluster, because it refuses the writes of its applications for some seconds.',
    maxLength: 128,
    codes: clusterCodes,
    example: 'shop',
  }),
  allow_sw_delay: manualswRcr.paras.properties.allow_sw_delay,
});

async function drillableSide(scope: Scope, paras: Static<typeof drillParas>): Promise<Side> {
  const { catalog } = scope.services;
  const side = await namedSide(scope, paras);
  const { cluster, pairs } = await readSides(scope, async (_, sql) => ({
    cluster: await catalog.clusters.find(sql, side.cluster),
    pairs: await readPairs(catalog, sql),
  }));
  const status = pairs.find(({ cluster_id: id }) => id === side.cluster);
  if (status === undefined) throw noPair(side.cluster);
  const { role, state, reason, peer, delay_seconds: delay } = status;
  if (role !== 'primary')
    throw parasError(
      'cluster_id',
      side.cluster,
      `must be the primary cluster, ${peer.cluster_name}${side.isLocal ? '' : ': run the drill at its site'}`,
      70_503,
    );
  if (paras.confirm !== cluster?.name && paras.confirm !== cluster?.nickName)
    throw parasError(
      'confirm',
      paras.confirm,
      `must be the name of the cluster: ${status.cluster_name}`,
      70_503,
    );
  if (state !== 'following')
    throw new KlusterError(
      'pair_wrong_state',
      `a drill needs a standby that follows: ${reason ?? `the pair is ${state}`}`,
    );
  if (delay > 0)
    throw new KlusterError(
      'pair_wrong_state',
      'a drill would apply all changes that the delay of the standby holds back: set the delay to 0 first',
    );
  return side;
}

/** Exchanges the roles of a pair twice, and reports what an application has noticed. */
export const rcrDrill = defineMission<Services>()({
  jobType: 'rcr_drill',
  aliases: [],
  touches: 'pair',
  summary: 'Test a standby cluster: switch to it and back while rows are written',
  paras: drillParas,
  prepared: Type.Object({ cluster: Type.Integer(), shards: Type.Integer() }),
  example: { cluster_id: '1', confirm: 'shop' },
  doneText: 'OK',
  async admit(services, paras) {
    const { pair } = await drillableSide({ services, signal: AbortSignal.timeout(admitMs) }, paras);
    // The switches take the locks of the clusters.
    return { admitted: true, locks: [`pair-drill:${pair}`] };
  },
  async prepare(context, paras) {
    const { cluster, shards } = await drillableSide(context, paras);
    return { cluster, shards: shards.length };
  },
  plan: ({ allow_sw_delay: limit }, { cluster, shards }) =>
    drillPlan({
      cluster: clusterId(cluster),
      shards,
      paras: { cluster_id: cluster, ...(limit !== undefined && { allow_sw_delay: limit }) },
    }),
  attachment({ steps }) {
    const [there, back] = Object.values(drillPaths).map(
      (path) => steps.find((step) => step.path === path)?.output,
    );
    if (!Value.Check(SwitchResult, there) || !Value.Check(SwitchResult, back)) return null;
    return { pause_ms: there.pauseMs, pause_back_ms: back.pauseMs, writes: there.writes + back.writes };
  },
});
