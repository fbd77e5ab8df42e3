import { throwIfAny } from '../../../base/core/errors/kluster-error.ts';
import { nearNames } from '../../../base/core/near-names.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';
import type { Scope } from '../../../control/missions/shapes/read-variables.ts';
import { mapParallel } from '../../../control/queries/doctor/map-parallel.ts';
import { fleetCode, Problems } from '../core/problems.ts';
import { calledIn, readFleet } from '../queries/read-fleet.ts';
import { compareCluster } from './compare-cluster.ts';
import { compareStorages, surplusStorages } from './compare-storages.ts';
import { wholeFile, type Comparison, type Difference } from './comparison.ts';
import type { ApplyParas } from './parameters.ts';
import { readFleetFile } from './read-file.ts';
import { readSecrets, type Secrets } from './read-secrets.ts';
import { tryChanges } from './try-changes.ts';

export interface Compared {
  readonly differences: readonly Difference[];
  readonly notes: readonly string[];
}

/**
 * The changes that make the installation match a file, in the order in which they run.
 * @throws KlusterError invalid_parameters with all that is wrong in both files
 */
export async function compareFleet(scope: Scope, paras: ApplyParas): Promise<Compared> {
  const [problems, ofSecrets] = [new Problems(), new Problems({ isSecret: true })];
  const notes: string[] = [];
  const comparison: Comparison = {
    services: scope.services,
    signal: scope.signal,
    file: await readFleetFile(paras.fleet, problems),
    secrets: await readSecrets(paras.secrets, ofSecrets),
    fleet: await readFleet(scope),
    problems,
    note: (text) => notes.push(text),
  };
  checkNames(comparison, ofSecrets);
  const all = [
    ...compareStorages(comparison),
    ...(await mapParallel(comparison.file.clusters, (cluster) => compareCluster(comparison, cluster))).flat(),
    ...surplusStorages(comparison),
  ];
  const isHeld = ({ change }: Difference): boolean => change.removes === true && paras.prune !== true;
  for (const { change } of all.filter(isHeld)) notes.push(`${change.of}: only with --prune: ${change.title}`);
  // Last, so that no data are deleted if anything else fails.
  const differences = [...all.filter((one) => !isHeld(one)), ...surplusClusters(comparison, paras)];
  await tryChanges(comparison, differences);
  throwIfAny([...problems.violations, ...ofSecrets.violations]);
  return { differences, notes };
}

/** A misspelt name would give a new cluster a random password without a word. */
function checkNames({ file, secrets }: Comparison, problems: Problems): void {
  const check = (given: Secrets[keyof Secrets], known: readonly { readonly name: string }[]): void => {
    const names = known.map(({ name }) => name);
    for (const [name, { place }] of given) {
      if (names.includes(name)) continue;
      const [near] = nearNames(name, names);
      problems.add(
        { ...place, path: '' },
        'unknown',
        near === undefined ? 'the other file has no such name' : `did you mean ${near}?`,
      );
    }
  };
  check(secrets.storages, file.storages);
  check(secrets.clusters, file.clusters);
}

/** A cluster that was only renamed in the file looks the same, so `prune` is not enough to delete it. */
function surplusClusters(
  { fleet, file, note }: Comparison,
  { delete_clusters: names = [] }: ApplyParas,
): readonly Difference[] {
  const kept = new Set(file.clusters.flatMap(({ name }) => calledIn(fleet.clusters, name)));
  const doomed = new Set(
    names.flatMap((name) => {
      const called = calledIn(fleet.clusters, name);
      const refuse = (rule: string): void =>
        throwIfAny([parasViolation('delete_clusters', name, rule, fleetCode)]);
      if (called.length > 1) refuse('several clusters have this nick name: give the generated name');
      if (called.some((one) => kept.has(one)) || file.clusters.some((one) => one.name === name))
        refuse('must be a cluster that is not in the file');
      if (called.length === 0) note(`there is no cluster ${name} to delete`);
      return called;
    }),
  );
  for (const { key } of fleet.clusters.filter((one) => !kept.has(one) && !doomed.has(one)))
    note(`the cluster ${key} is not in the file, and stays. --delete-clusters with its name deletes it`);
  return [...doomed].map(({ key, id }) => ({
    change: {
      of: key,
      clusterId: id,
      subject: '',
      jobType: 'delete_cluster',
      paras: {},
      title: 'delete the cluster with all its data',
      removes: true,
    },
    place: wholeFile('clusters'),
    isDependent: false,
  }));
}
