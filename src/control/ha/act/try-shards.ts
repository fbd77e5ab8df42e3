import { eachAtOnce } from '../../../base/core/worker-pool.ts';

/** Well below `internalComputeConnections`. Several, so that shards which do not answer delay the others less. */
const mostSessions = 4;
const shardsPerSession = 4;
/** In ms; after this time only shards that answer the manager are tried, because each silent one takes a timeout. */
const patienceMs = 20_000;

/** Gives the reason why the compute node cannot read a shard; null if it can. */
type Read<Shard> = (shard: Shard) => Promise<string | null>;

export interface ShardTrials<Shard> {
  /** Runs `work` in a new session of the compute node. */
  readonly inSession: (work: (read: Read<Shard>) => Promise<void>) => Promise<void>;
  /** Whether the manager can read the shard. */
  readonly isHealthy: (shard: Shard) => Promise<boolean>;
}

interface Failure<Shard> {
  readonly shard: Shard;
  readonly reason: string;
}

/** Shards that the manager can read and a compute node cannot. Empty only if the node has read all healthy shards. */
export async function ownFailures<Shard>(
  all: readonly Shard[],
  { inSession, isHealthy }: ShardTrials<Shard>,
): Promise<readonly Failure<Shard>[]> {
  const healthy = async (shards: readonly Shard[]): Promise<readonly Shard[]> => {
    const answers = await Promise.all(shards.map((shard) => isHealthy(shard)));
    return shards.filter((_, index) => answers[index]);
  };
  // Each round tries at least one shard.
  for (let shards = all; ;) {
    const { failures, untried } = await tryShards(shards, inSession);
    const readable = await healthy(failures.map(({ shard }) => shard));
    const own = failures.filter(({ shard }) => readable.includes(shard));
    shards = own.length > 0 ? [] : await healthy(untried);
    if (shards.length === 0) return own;
  }
}

async function tryShards<Shard>(
  shards: readonly Shard[],
  inSession: ShardTrials<Shard>['inSession'],
): Promise<{ readonly failures: readonly Failure<Shard>[]; readonly untried: readonly Shard[] }> {
  const untried = [...shards];
  const failures: Failure<Shard>[] = [];
  const deadline = performance.now() + patienceMs;
  const readUntilFailure = async (read: Read<Shard>): Promise<void> => {
    for (let shard = untried.shift(); shard !== undefined; shard = untried.shift()) {
      const reason = await read(shard);
      if (reason === null) continue;
      failures.push({ shard, reason });
      // A timeout has closed the session.
      return;
    }
  };
  const sessions = Math.min(mostSessions, Math.ceil(untried.length / shardsPerSession) || 1);
  await eachAtOnce(Array.from({ length: sessions }), sessions, async () => {
    do await inSession(readUntilFailure);
    while (untried.length > 0 && performance.now() < deadline);
  });
  return { failures, untried };
}
