import { diagnoseGroup } from './diagnose-group.ts';
import { diagnoseSource } from './diagnose-source.ts';
import type { Diagnosis } from './diagnosis.ts';
import type { ShardObservation } from '../observe/shard-observation.ts';

/** Pure: depends only on the observation. */
export function diagnose(shard: ShardObservation): Diagnosis {
  return shard.haMode === 'mgr' ? diagnoseGroup(shard) : diagnoseSource(shard);
}
