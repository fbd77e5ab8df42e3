import { isJsonObject, type Json, type JsonObject } from '../json.ts';
import type { HostPort } from '../model.ts';
import { metadataKeyword } from './fields.ts';

/**
 * What a job type reads or changes. A token for certain clusters must hold for all of it.
 * - `named clusters`: those to which the references in its parameters lead. Without any, it means all clusters.
 * - `pair`: also their standby or primary clusters in this installation.
 * - `installation`: also what clusters share, such as machines, or what gives power over it.
 */
export type Touched = 'named clusters' | 'pair' | 'installation';

/** An object of a cluster that a parameter identifies. */
export type Reference =
  | { readonly kind: 'cluster' | 'shard' | 'comp'; readonly id: number }
  | { readonly kind: 'cluster name'; readonly name: string }
  | { readonly kind: 'node'; readonly at: HostPort };

/** All references in the parameters of a job type, also in lists. `schema`: of `paras`. */
export function references(schema: unknown, paras: Json | undefined): readonly Reference[] {
  if (!isJsonObject(schema)) return [];
  if (Array.isArray(paras)) return paras.flatMap((item) => references(schema['items'], item));
  const { properties } = schema;
  if (!isJsonObject(paras) || !isJsonObject(properties)) return [];
  return Object.entries(properties).flatMap(([name, property]) =>
    paras[name] === undefined ? [] : [...named(name, property, paras), ...references(property, paras[name])],
  );
}

function named(name: string, property: Json | undefined, paras: JsonObject): readonly Reference[] {
  const value = paras[name];
  const kind = idKindOf(name);
  // Words such as `all` become NaN, which is the id of nothing.
  if (kind !== undefined) return [{ kind, id: Number(value) }];
  const metadata = isJsonObject(property) ? property[metadataKeyword] : undefined;
  const names = isJsonObject(metadata) ? metadata['names'] : undefined;
  if (typeof value !== 'string') return [];
  if (names === 'cluster') return [{ kind: 'cluster name', name: value }];
  if (names === 'node') return [{ kind: 'node', at: { hostaddr: value, port: Number(paras['port']) } }];
  return [];
}

/** Parameters with these names are the same in all job types, for example `src_cluster_id`. */
const idNames = [
  [/(^|_)cluster_id$/, 'cluster'],
  [/(^|_)shard_id$/, 'shard'],
  [/(^|_)comp_id$/, 'comp'],
] as const;

export type IdKind = (typeof idNames)[number][1];

/** Undefined if a parameter of this name is no id of a cluster, shard or compute node. */
export const idKindOf = (parameter: string): IdKind | undefined =>
  idNames.find(([pattern]) => pattern.test(parameter))?.[1];
