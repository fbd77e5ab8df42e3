import { dirname } from 'node:path';
import Type from 'typebox';
import { Check } from 'typebox/value';
import { clusterId, instanceId } from '../../base/core/ids.ts';
import type { ComputeNode } from '../../base/core/model.ts';
import { flag, identifier } from '../../base/core/parameters/fields.ts';
import { pooler } from '../../base/engines/pgbouncer/proxy-kind.ts';
import { defineMission, type Admission } from '../jobs/mission.ts';
import { parallel, pointOfNoReturn, serial, type Group, type Step } from '../jobs/plan.ts';
import type { Services } from '../jobs/services.ts';
import { admitChange, requireWholeCluster, type ShapeRules } from './clusters/admit-change.ts';
import { clusterSettingsSchema } from './clusters/cluster-settings.ts';
import type { ComputeOrder, Context } from './clusters/orders.ts';
import { readClusterAccounts } from './nodes/accounts.ts';
import { instancePlace, instancePlaceOf, removalStep } from './nodes/removal.ts';
import { computePlace } from './placing/places.ts';
import { nodeSizing } from './placing/sizing.ts';
import { missingPrograms } from './proxies/missing-programs.ts';
import { recordProxies, startProxies } from './proxies/start-proxies.ts';
import { catalogStep } from './catalog-step.ts';

const unknownCluster = 70_503;

const setPoolersParas = Type.Object({
  cluster_id: identifier({
    description: 'Id of the cluster.',
    codes: { missing: unknownCluster, invalid: unknownCluster },
  }),
  install_pooler: flag({
    description:
      '1: start a pooler beside each compute node, also beside those that are added later. 0: remove the poolers.',
    codes: { invalid: 70_005 },
    example: '1',
  }),
});

type SetPoolersParas = Type.Static<typeof setPoolersParas>;

const setPoolersPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  settings: clusterSettingsSchema,
  /** Number of all compute nodes. */
  comps: Type.Integer(),
  /** Compute nodes that get a pooler. */
  lacking: Type.Array(Type.Object({ id: Type.Integer(), instanceId: Type.String(), place: computePlace })),
  /** Poolers that are removed. */
  surplus: Type.Array(instancePlace),
});

type SetPoolersPrepared = Type.Static<typeof setPoolersPrepared>;

export const setPoolers = defineMission<Services>()({
  jobType: 'set_poolers',
  aliases: [],
  touches: 'named clusters',
  summary: 'Install poolers beside the compute nodes of a cluster, or remove them',
  paras: setPoolersParas,
  prepared: setPoolersPrepared,
  example: { cluster_id: '1', install_pooler: '1' },
  doneText: 'OK',
  admit: admitSetPoolers,
  prepare: prepareSetPoolers,
  plan: setPoolersPlan,
  attachment: ({ prepared }) =>
    Check(setPoolersPrepared, prepared) ? { cluster_id: String(prepared.clusterId) } : null,
});

const rulesOf = ({ cluster_id: id }: SetPoolersParas): ShapeRules => ({
  clusterId: id,
  codes: { unknown: unknownCluster, withoutMemo: unknownCluster },
  check: () => [],
});

async function admitSetPoolers(services: Services, paras: SetPoolersParas): Promise<Admission> {
  const { database, computeNodes } = services.catalog;
  const filter = { clusterId: clusterId(paras.cluster_id) };
  const comps = await database.read((sql) => computeNodes.list(sql, filter));
  const asked = { settings: paras, addresses: comps.map(({ hostaddr }) => hostaddr) };
  return admitChange(services, { ...rulesOf(paras), others: await missingPrograms(services, asked) });
}

async function prepareSetPoolers(
  { services, signal }: Context,
  paras: SetPoolersParas,
): Promise<SetPoolersPrepared> {
  const { cluster, settings, comps } = await requireWholeCluster(services, rulesOf(paras), signal);
  const { database, proxies } = services.catalog;
  const all = await database.read((sql) => proxies.list(sql, cluster.id), signal);
  const poolers = all.filter(({ kind }) => kind === pooler.name);
  const served = new Set(poolers.map(({ compId }) => compId));
  const lacking = paras.install_pooler ? comps.filter(({ id }) => !served.has(id)) : [];
  return {
    clusterId: cluster.id,
    clusterName: cluster.name,
    settings,
    comps: comps.length,
    lacking: await Promise.all(lacking.map((comp) => withPlace(services, comp, signal))),
    surplus: paras.install_pooler ? [] : poolers.map((pooler) => instancePlaceOf(pooler)),
  };
}

/** The pooler gets the base directory of its compute node, which the catalog does not know. */
async function withPlace(
  { agents }: Services,
  comp: ComputeNode,
  signal: AbortSignal,
): Promise<SetPoolersPrepared['lacking'][number]> {
  const { id, instanceId, hostaddr, agentPort, machineId } = comp;
  const { datadir } = await agents.of(comp).instance(instanceId, { signal });
  return { id, instanceId, place: { hostaddr, agentPort, machineId, datadir: dirname(datadir) } };
}

const key = 'set_poolers';
const settings = { [pooler.parameter]: true };

function setPoolersPlan(
  { install_pooler: isOn }: SetPoolersParas,
  prepared: SetPoolersPrepared,
): Group<Services> {
  return isOn ? install(prepared) : remove(prepared);
}

function install(prepared: SetPoolersPrepared): Group<Services> {
  const orders = ordersOf(prepared);
  return serial(key, `install poolers in ${prepared.clusterName}`, [
    ...startProxies(settings, orders),
    {
      kind: 'step',
      key: 'record',
      title: 'add the poolers to the catalog',
      deadlineMs: 60_000,
      async run(context) {
        const { services, signal } = context;
        const { database, clusters } = services.catalog;
        const cluster = clusterId(prepared.clusterId);
        const { application } = await readClusterAccounts(services, cluster, signal);
        const comps = prepared.lacking.map(({ id }) => id);
        await database.write(async (sql) => {
          await recordProxies(context, sql, { settings, parent: key, orders, comps, application });
          await clusters.changeMemo(sql, cluster, { [pooler.parameter]: '1' });
        }, signal);
        return null;
      },
    },
  ]);
}

function ordersOf(prepared: SetPoolersPrepared): readonly ComputeOrder[] {
  const sizing = nodeSizing({ ...prepared.settings, comps: prepared.comps });
  return prepared.lacking.map((comp, index) => ({
    clusterName: prepared.clusterName,
    sizing,
    place: comp.place,
    index: index + 1,
    clusterOf: () => clusterId(prepared.clusterId),
    instanceOf: () => instanceId(comp.instanceId),
  }));
}

function remove(prepared: SetPoolersPrepared): Group<Services> {
  const { clusterName, surplus } = prepared;
  return serial(key, `remove the poolers of ${clusterName}`, [
    pointOfNoReturn,
    parallel(
      'instances',
      'remove the poolers',
      surplus.map((place) => removalStep(place, `the pooler of ${clusterName}`)),
    ),
    forget(prepared),
  ]);
}

function forget(prepared: SetPoolersPrepared): Step<Services> {
  return catalogStep({
    key: 'forget',
    title: 'remove the poolers from the catalog',
    deadlineMs: 60_000,
    async write({ clusters, proxies }, sql) {
      const cluster = clusterId(prepared.clusterId);
      await proxies.remove(sql, cluster, pooler);
      await clusters.changeMemo(sql, cluster, { [pooler.parameter]: '0' });
    },
  });
}
