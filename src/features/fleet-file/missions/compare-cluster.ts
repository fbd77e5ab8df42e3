import type { ClusterId } from '../../../base/core/ids.ts';
import type { MachineType } from '../../../base/core/model.ts';
import { shownValue } from '../../../base/core/parameters/parse.ts';
import { isSameSeries } from '../../../base/core/versions/mysql-versions.ts';
import { serverVersion } from '../../../base/engines/mysql/server-version.ts';
import { engineOfMachine } from '../../../base/engines/server-settings.ts';
import type { Change } from '../../../control/missions/shapes/change.ts';
import { creationOf } from '../../../control/missions/shapes/creation.ts';
import {
  readVariables,
  versionsIn,
  type ClusterVariables,
} from '../../../control/missions/shapes/read-variables.ts';
import { counted, shapeChanges } from '../../../control/missions/shapes/shape-changes.ts';
import { isSameName } from '../../backups/missions/clone/coming-names.ts';
import type { Place } from '../core/problems.ts';
import { calledIn, type ListedCluster, type PresentCluster } from '../queries/read-fleet.ts';
import { compareBackups, newClusterBackups } from './compare-backups.ts';
import { askMeanings, compareVariables, type Advisers } from './compare-variables.ts';
import type { Comparison, Difference } from './comparison.ts';
import type { FileCluster } from './read-file.ts';
import { wantedShape } from './wanted-shape.ts';

export async function compareCluster(
  comparison: Comparison,
  cluster: FileCluster,
): Promise<readonly Difference[]> {
  const { fleet, file, problems } = comparison;
  const { name, section, backup } = cluster;
  const storages = [...fleet.storages, ...file.storages].map((storage) => storage.name);
  if (backup.storage !== undefined && !storages.includes(backup.storage))
    cluster.backupSection.report('storage', shownValue(backup.storage), 'must be one of backup_storages');
  const [found, ...others] = calledIn(fleet.clusters, name);
  checkKey(comparison, cluster, found);
  if (found === undefined) return isFreeName(comparison, cluster) ? newCluster(comparison, cluster) : [];
  const twin = name === found.name ? undefined : file.clusters.find((other) => other.name === found.name);
  if (others.length > 0)
    problems.add(
      section.place,
      'the nick name of several clusters',
      `use their generated names: ${[found, ...others].map((one) => one.name).join(', ')}`,
    );
  else if (twin !== undefined)
    problems.add(section.place, 'repeated', `line ${String(twin.section.place.line)} means the same cluster`);
  else if (typeof found.present === 'string') problems.add(section.place, 'not ready', found.present);
  else return existingCluster(comparison, cluster, found.present);
  return [];
}

function isFreeName({ fleet, file, problems }: Comparison, { name, section }: FileCluster): boolean {
  const coming = fleet.coming.find((one) => isSameName(one.name, name));
  const alike = fleet.clusters.find(
    (one) =>
      [one.name, one.nickName].some((own) => isSameName(own, name)) &&
      file.clusters.every((other) => other.name !== one.key),
  );
  if (coming !== undefined)
    problems.add(section.place, 'not ready', `job ${String(coming.job)} is making a cluster with this name`);
  else if (alike !== undefined)
    problems.add(section.place, 'nearly the name of a cluster', `write ${alike.key}, or choose another name`);
  return coming === undefined && alike === undefined;
}

/** Who gives a key expects encrypted backups. */
function checkKey(
  { secrets, note }: Comparison,
  { name, backup, backupSection }: FileCluster,
  found: ListedCluster | undefined,
): void {
  if (secrets.clusters.get(name)?.values?.backup_encrypt_key === undefined) return;
  const isEncrypted = typeof found?.present === 'object' && found.present.backup.encrypt;
  if (backup.encrypt === false) note(`${name}: backup_encrypt_key is not used, because encrypt is false`);
  else if (backup.encrypt === undefined && !isEncrypted)
    backupSection.report('encrypt', undefined, 'the secrets have a key: write true to use it, or false');
}

/** The line that asks for a change. */
function placeOf({ section, backupSection, variables }: FileCluster, { subject, shard }: Change): Place {
  const [key = '', name = ''] = subject.split(' ');
  if (key === 'backup') return backupSection.placeOf(name);
  if (key !== 'storage' && key !== 'computer') return section.placeOf(key);
  const own = variables.shards.find(({ number }) => number - 1 === shard)?.own.get(name);
  return (own ?? variables[key].get(name))?.place ?? section.placeOf('variables');
}

async function advisersOf(
  { services, signal }: Comparison,
  id: ClusterId,
  { shards, comps }: ClusterVariables,
): Promise<Advisers> {
  const access = await services.catalog.nodeAccess(id, signal);
  const on = (type: MachineType, [first]: ClusterVariables['comps']): Advisers[MachineType] =>
    first && ((work) => access[engineOfMachine[type]](first.node, signal, work));
  return { storage: on('storage', shards.flat()), computer: on('computer', comps) };
}

/** A new cluster has no servers yet. The metadata server and a compute node of another cluster know the same variables. */
async function standIns(comparison: Comparison, { settings, variables }: FileCluster): Promise<Advisers> {
  const { services, signal, fleet } = comparison;
  const { database } = services.catalog;
  const { mysql_version: version } = settings;
  const isAlike =
    version === undefined || isSameSeries(version, await database.administer(serverVersion, signal));
  const storage: Advisers['storage'] = isAlike ? (work) => database.administer(work, signal) : undefined;
  const [other] = fleet.clusters.flatMap(({ present }) =>
    typeof present === 'string' ? [] : [present.whole],
  );
  if (other === undefined || variables.computer.size === 0) return { storage, computer: undefined };
  return {
    ...(await advisersOf(comparison, other.cluster.id, await readVariables(comparison, other, []))),
    storage,
  };
}

async function newCluster(comparison: Comparison, cluster: FileCluster): Promise<readonly Difference[]> {
  const { problems } = comparison;
  const { name, section } = cluster;
  for (const key of ['ha_mode', 'shards', 'nodes', 'comps'].filter(
    (one) => (section.value(one) ?? '') === '',
  ))
    section.report(key, undefined, 'a new cluster needs it');
  const wanted = wantedShape(cluster, undefined, problems);
  await askMeanings(cluster, undefined, await standIns(comparison, cluster), problems);
  const { ha_mode: mode, comps } = wanted.settings;
  if (mode === undefined || comps === undefined) return [];
  const { paras, changes } = creationOf({
    ...wanted,
    settings: { ...wanted.settings, ha_mode: mode, comps },
  });
  const { shards, nodes, ha_mode: _mode, comps: _comps, ...others } = paras;
  const parts = [
    `${counted(Number(shards), 'shard')} with ${counted(Number(nodes), 'node')}`,
    counted(comps, 'compute node'),
    ...Object.entries(others).map(([key, value]) => `${key} ${String(value)}`),
  ];
  const title = `create the cluster (${mode}): ${parts.join(', ')}`;
  const creation = {
    of: name,
    subject: '',
    jobType: 'create_cluster',
    title,
    paras: { ...paras, nick_name: name },
  };
  return [
    { change: creation, place: section.place, isDependent: false },
    ...[...changes, ...compareBackups(cluster.backup, newClusterBackups)].map((change) => ({
      change: { ...change, of: name, removes: false },
      place: placeOf(cluster, change),
      isDependent: true,
    })),
  ];
}

async function existingCluster(
  comparison: Comparison,
  cluster: FileCluster,
  present: PresentCluster,
): Promise<readonly Difference[]> {
  const { problems, fleet, note } = comparison;
  const { whole, shape, shards, backup, isStandby } = present;
  const wanted = wantedShape(cluster, shape, problems);
  const variables = await readVariables(comparison, whole, shards);
  checkServers(comparison, cluster, variables);
  const meaning = await askMeanings(
    cluster,
    variables,
    await advisersOf(comparison, whole.cluster.id, variables),
    problems,
  );
  const earlier = shapeChanges(shape, wanted);
  const changes = [
    ...earlier,
    ...compareVariables(wanted, variables, { meaning, earlier }),
    ...compareBackups(cluster.backup, backup),
  ].filter(({ subject, shard = 0 }) => !isStandby || (subject !== 'shards' && shard < shards.length));
  if (isStandby && wanted.shards.length !== shards.length)
    note(
      `${cluster.name}: shards is skipped, because a standby cluster gets the shards of its primary cluster`,
    );
  return changes.map((change) => ({
    change: { ...change, of: cluster.name, clusterId: whole.cluster.id },
    place: placeOf(cluster, change),
    isDependent:
      (change.shard ?? 0) >= shards.length ||
      (change.subject === 'backup storage' &&
        fleet.storages.every(({ name }) => name !== cluster.backup.storage)),
  }));
}

function checkServers(
  { note }: Comparison,
  { name, section, settings }: FileCluster,
  variables: ClusterVariables,
): void {
  for (const why of variables.silences)
    if (section.value('variables') === undefined)
      note(`${name}: not all variables are compared, because ${why}`);
    else section.report('variables', 'not comparable', why);
  const { mysql_version: wanted } = settings;
  const other = versionsIn(variables).find(
    (version) => wanted !== undefined && !`${version}.`.startsWith(`${wanted}.`),
  );
  if (other !== undefined)
    section.report(
      'mysql_version',
      shownValue(wanted),
      `the cluster runs ${other}, and only update_cluster changes this`,
    );
}
