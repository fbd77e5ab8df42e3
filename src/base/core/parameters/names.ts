import type { Violation } from '../errors/kluster-error.ts';
import { metadataClusterId, metadataShardId } from '../ids.ts';
import { isJsonObject, type Json, type JsonObject } from '../json.ts';
import { sameAddress, type HostPort } from '../model.ts';
import { parseHostPort } from './address.ts';
import { metadataKeyword } from './fields.ts';
import { normaliseParas } from './parse.ts';
import { idKindOf, type IdKind } from './references.ts';
import { parasViolation } from './violation.ts';

export interface Named {
  readonly id: number;
  readonly name: string;
  readonly nickName?: string;
  /** Nodes are also named by their address. */
  readonly at?: HostPort;
}

/** A cluster with everything in it that has a name. */
export interface NamedCluster extends Named {
  /** Only its backups are left. */
  readonly isDeleted: boolean;
  readonly shards: readonly Named[];
  readonly comps: readonly Named[];
}

/**
 * What a person means by an id, a name, a nick name or an address, in this order. Nick names need not be unique, so there
 * may be several.
 */
export function called<T extends Named>(all: readonly T[], text: string): readonly T[] {
  const address = parseHostPort(text);
  const tests: readonly ((one: T) => boolean)[] = [
    ({ id }) => String(id) === text,
    ({ name }) => name === text,
    ({ nickName }) => nickName === text,
    ({ at }) => at !== undefined && address !== undefined && sameAddress(at, address),
  ];
  return tests.map((test) => all.filter(test)).find((found) => found.length > 0) ?? [];
}

interface GivenName {
  readonly parameter: string;
  readonly kind: IdKind;
  readonly text: string;
  readonly schema: JsonObject;
}

/** A number is always an id, also if a cluster has it as its nick name. */
export const isName = (text: string): boolean => !/^\s*([-+]?[\d.]*)\s*$/.test(text);

/** The parameters that ask for an id and have a name. Clusters come first, because shards are named within them. */
function givenNames(schema: unknown, paras: Json): readonly GivenName[] {
  const properties = isJsonObject(schema) ? schema['properties'] : undefined;
  if (!isJsonObject(paras) || !isJsonObject(properties)) return [];
  const names = Object.entries(properties).flatMap(([parameter, property]): readonly GivenName[] => {
    const [kind, text] = [idKindOf(parameter), paras[parameter]];
    if (kind === undefined || typeof text !== 'string' || !isName(text) || !isJsonObject(property)) return [];
    // Ids that are text also take this word.
    if (property['type'] === 'string' && /^all$/i.test(text)) return [];
    return [{ parameter, kind, text, schema: property }];
  });
  return names.toSorted((one, other) => Number(other.kind === 'cluster') - Number(one.kind === 'cluster'));
}

export const hasNames = (schema: unknown, paras: Json | undefined): boolean =>
  givenNames(schema, normaliseParas(paras)).length > 0;

/** With some id in the place of each name, to check the other parameters where the catalog is out of reach. */
export function withAnyIds(schema: unknown, paras: JsonObject): JsonObject {
  return {
    ...paras,
    ...Object.fromEntries(givenNames(schema, paras).map(({ parameter }) => [parameter, 1])),
  };
}

const metadataCluster: NamedCluster = {
  id: metadataClusterId,
  name: '',
  nickName: 'metadata',
  isDeleted: false,
  shards: [{ id: metadataShardId, name: 'metadata' }],
  comps: [],
};

const words = { cluster: 'cluster', shard: 'shard', comp: 'compute node' } as const;
const mostListed = 20;

function listed(all: readonly Named[]): string {
  const names = all
    .slice(0, mostListed)
    .map(({ id, name, nickName }) => `${nickName || name} (id ${String(id)})`);
  return all.length > mostListed ? `${names.join(', ')}, …` : names.join(', ');
}

/** The id of the only one that has this name, or the rule that the name breaks. */
export function idCalled(
  all: readonly Named[],
  text: string,
  kind: IdKind,
): number | { readonly rule: string } {
  const found = called(all, text);
  const [one, another] = found;
  if (another !== undefined) return { rule: `several have this name, so give the id: ${listed(found)}` };
  const existing = all.length === 0 ? 'there is none' : listed(all);
  return one?.id ?? { rule: `must be the id or the name of a ${words[kind]}: ${existing}` };
}

function fieldOf({ schema }: GivenName): { readonly code: number; readonly alsoDeleted: boolean } {
  const metadata = schema[metadataKeyword];
  const { codes, alsoDeleted }: JsonObject = isJsonObject(metadata) ? metadata : {};
  return { code: Number(isJsonObject(codes) ? codes['invalid'] : 70_005), alsoDeleted: alsoDeleted === true };
}

/** Undefined if the cluster of a shard or compute node is unknown. */
function candidates(name: GivenName, paras: JsonObject, clusters: readonly NamedCluster[]) {
  if (name.kind === 'cluster') {
    const own = clusters.filter(({ isDeleted }) => !isDeleted || fieldOf(name).alsoDeleted);
    return called(own, name.text).length === 0 && name.text === 'metadata' ? [metadataCluster] : own;
  }
  const cluster = [...clusters, metadataCluster].find(({ id }) => id === Number(paras['cluster_id']));
  return name.kind === 'shard' ? cluster?.shards : cluster?.comps;
}

/** Replaces the names of clusters, shards and compute nodes by their ids. */
export function withIds(
  schema: unknown,
  given: Json | undefined,
  clusters: readonly NamedCluster[],
): { readonly paras: Json; readonly violations: readonly Violation[] } {
  const normal = normaliseParas(given);
  if (!isJsonObject(normal)) return { paras: normal, violations: [] };
  const paras: Record<string, Json | undefined> = { ...normal };
  const violations: Violation[] = [];
  for (const name of givenNames(schema, normal)) {
    const all = candidates(name, paras, clusters);
    // The name of the cluster has been reported.
    if (all === undefined && violations.length > 0) continue;
    const found =
      all === undefined
        ? { rule: 'can be a name only if cluster_id names one existing cluster' }
        : idCalled(all, name.text, name.kind);
    if (typeof found === 'number') paras[name.parameter] = String(found);
    else violations.push(parasViolation(name.parameter, name.text, found.rule, fieldOf(name).code));
  }
  return { paras, violations };
}
