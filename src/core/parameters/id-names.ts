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
