import type { JsonObject } from '../../../base/core/json.ts';
import type { HostPort } from '../../../base/core/model.ts';
import type { JobView } from '../../jobs/mission.ts';
import { hostList, outputOf, type JobPart } from '../attachment-parts.ts';
import { startedInstance } from '../placing/places.ts';

/** The current state of a shard that a job creates. */
export interface ShownShard {
  readonly name: string;
  /** Undefined until it is recorded. */
  readonly id: number | undefined;
  readonly nodes: readonly HostPort[];
}

/** The node that the step at `path` has started; empty until then. */
export function startedNode(job: JobView, path: string, hostaddr: string): readonly HostPort[] {
  const output = outputOf(job, path, startedInstance);
  return output === undefined ? [] : [{ hostaddr, port: output.port }];
}

/**
 * The keys that consoles read about the shards of a job. There are no sub-jobs, so their id is the id of this
 * job.
 */
export function shardPart(job: JobView, part: JobPart, shards: readonly ShownShard[]): JsonObject {
  return {
    shard_ids: shards.map(({ name, id }) => ({ [name]: String(id ?? '') })),
    shard_hosts: shards.map(({ name, nodes }) => ({ [name]: hostList(nodes) })),
    storage_hosts: hostList(shards.flatMap(({ nodes }) => nodes)),
    storage_id: String(job.id),
    storage_state: part.state,
    rollback_flag: part.state === 'failed' ? '1' : '0',
    error_code: part.errorCode,
    error_info: part.errorInfo,
  };
}

/** The keys that consoles read about the compute nodes of a job. */
export function computePart(job: JobView, part: JobPart, nodes: readonly HostPort[]): JsonObject {
  return {
    computer_hosts: hostList(nodes),
    computer_id: String(job.id),
    computer_state: part.state,
    rollback_flag: part.state === 'failed' ? '1' : '0',
    error_code: part.errorCode,
    error_info: part.errorInfo,
  };
}
