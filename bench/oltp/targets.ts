import type { Targets } from '../support/targets.ts';

const atThreads = (name: string, bounds: readonly [number, number, number]): Targets => {
  const [one, some, many] = bounds;
  return {
    [`${name}, 1 threads: compute ÷ shard`]: { atLeast: one },
    [`${name}, 8 threads: compute ÷ shard`]: { atLeast: some },
    [`${name}, 32 threads: compute ÷ shard`]: { atLeast: many },
  };
};

export const oltpTargets: Targets = {
  ...atThreads('oltp_point_select', [0.6, 0.7, 0.7]),
  ...atThreads('oltp_read_write', [0.85, 0.85, 0.85]),
  ...atThreads('oltp_write_only', [0.85, 0.85, 0.85]),
  'oltp_write_only, shard: 32 threads ÷ 1': { atLeast: 2 },
  'oltp_write_only, compute: 32 threads ÷ 1': { atLeast: 2 },
  'oltp_write_only, 32 threads: processor time of a replica ÷ primary': { atMost: 0.7 },
  'oltp_write_only, 32 threads: shard ÷ by hand': { atLeast: 1.1 },
};
