import { answered, mayHaveLost, type Answered } from '../observe/evidence.ts';
import type { ShardObservation } from '../observe/shard-observation.ts';
import type { Diagnosis } from './diagnosis.ts';
import { addresses } from './shared-diagnoses.ts';

const described = (replicas: readonly Answered[]): string =>
  `${addresses(replicas)} may have lost acknowledged transactions, as in a power failure`;

/** Why the replicas that answer are enough in number, but prove nothing; null if `quorum` of them are complete. */
export function whyIncomplete(replicas: readonly Answered[], quorum: number): string | null {
  const doubtful = replicas.filter(mayHaveLost);
  if (replicas.length - doubtful.length >= quorum) return null;
  return `${described(doubtful)}, so only the primary certainly has all of them`;
}

/** For a shard whose primary answers. */
export function incompleteReplicas({ nodes }: ShardObservation): Diagnosis | null {
  const doubtful = answered(nodes).filter(mayHaveLost);
  if (doubtful.length === 0) return null;
  return {
    state: 'replica_incomplete',
    reason: `${described(doubtful)}: a replica counts in a failover again when it has received all that the primary has`,
    action: null,
  };
}
