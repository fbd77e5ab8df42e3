import { clusterShards } from './clusters.ts';
import { metadataShard } from './metadata.ts';
import type { OpenShardKind } from './sources.ts';

/** All kinds of shards. */
export const shardKinds: readonly OpenShardKind[] = [clusterShards, metadataShard];
