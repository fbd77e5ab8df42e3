import type { ClusterJson } from '../../../src/base/core/api/rest-types.ts';
import { isJsonObject, type Json, type JsonObject } from '../../../src/base/core/json.ts';

/** A cluster with the id of a job that has worked on it. */
export interface KnownCluster extends ClusterJson {
  readonly job: number;
}

/** Groups of parameters that identify an object of a cluster together, by the names that all job types use. */
const identifiers: readonly {
  readonly pattern: RegExp;
  readonly value: (cluster: KnownCluster) => Json | undefined;
}[] = [
  { pattern: /(^|_)cluster_id$/, value: ({ cluster_id: id }) => String(id) },
  { pattern: /(^|_)cluster_name$/, value: ({ cluster_name: name }) => name },
  { pattern: /(^|_)shard_id$/, value: ({ shards: [shard] }) => shard?.shard_id },
  { pattern: /(^|_)comp_id$/, value: ({ comps: [comp] }) => comp?.comp_id },
  { pattern: /^(move|table_partition)_id$/, value: ({ job }) => job },
  { pattern: /^(hostaddr|ip)$/, value: ({ shards: [shard] }) => shard?.nodes[0]?.hostaddr },
  { pattern: /^port$/, value: ({ shards: [shard] }) => shard?.nodes[0]?.port },
];

/** Ids that identify nothing in a cluster. `rcr_id` is only compared with the pair of `cluster_id`. */
const otherIds = new Set(['rack_id', 'rcr_id']);

interface JobTypeOfTest {
  readonly paras: { readonly properties: object };
  readonly example: JsonObject;
}

/** The example of a job type with its identifiers replaced by those of a cluster. `choose`: the cluster for a parameter. */
export function requestFor(
  { paras, example }: JobTypeOfTest,
  choose: (name: string) => KnownCluster,
): JsonObject {
  const replaced = Object.keys(paras.properties).flatMap((name) => {
    const value = identifiers.find(({ pattern }) => pattern.test(name))?.value(choose(name));
    return value === undefined ? [] : [[name, value] as const];
  });
  return { ...example, ...Object.fromEntries(replaced) };
}

/** Requests that name a foreign cluster: first in all parameters, then in one while the others name the own cluster. */
export function foreignRequests(
  jobType: JobTypeOfTest,
  { own, foreign }: { readonly own: KnownCluster; readonly foreign: KnownCluster },
): readonly [JsonObject, ...JsonObject[]] {
  const all = Object.keys(jobType.paras.properties);
  const names = all.filter((name) => identifiers.some(({ pattern }) => pattern.test(name)));
  const unknown = all.find((name) => name.endsWith('_id') && !names.includes(name) && !otherIds.has(name));
  if (unknown !== undefined) throw new Error(`this test does not know yet what ${unknown} identifies`);
  // An address has two parts, which only make sense together.
  const address = names.filter((name) => ['hostaddr', 'ip', 'port'].includes(name));
  const groups = [address, ...names.filter((name) => !address.includes(name)).map((name) => [name])];
  const mixed = groups
    .filter((group) => group.length > 0 && group.length < names.length)
    .map((group) => requestFor(jobType, (name) => (group.includes(name) ? foreign : own)));
  return [requestFor(jobType, () => foreign), ...mixed];
}

/** Method and path of each operation of an OpenAPI document that needs a token. */
export function operationsOf(document: unknown): readonly (readonly [method: string, path: string])[] {
  const paths = isJsonObject(document) ? document['paths'] : undefined;
  if (!isJsonObject(paths)) throw new Error('this is no OpenAPI document');
  return Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries(isJsonObject(operations) ? operations : {})
      .filter(([, operation]) => isJsonObject(operation) && !Array.isArray(operation['security']))
      .map(([method]) => [method.toUpperCase(), path] as const),
  );
}
