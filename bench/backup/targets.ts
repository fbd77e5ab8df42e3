import type { Targets } from '../support/targets.ts';

/** Ratios hold on any machine. Those of time are only of use when nothing else runs. */
export const backupTargets: Targets = {
  'full backup: speed ÷ clone and tar | zstd': { atLeast: 0.7 },
  'full backup: speed ÷ mysqldump | zstd': { atLeast: 3 },
  'full backup: speed ÷ mydumper': { atLeast: 3 },
  'second backup: bytes ÷ first backup': { atMost: 0.2 },
  'second backup: time ÷ first backup': { atMost: 0.5 },
  'second backup: bytes ÷ restic': { atMost: 1 },
  'second backup: time ÷ clone and restic': { atMost: 1 },
  'restore: speed ÷ mysql < dump': { atLeast: 5 },
  'restore: speed ÷ myloader': { atLeast: 3 },
  'replay of logs: speed ÷ mysqlbinlog | mysql': { atLeast: 2 },
  'writes during a backup ÷ without': { atLeast: 0.9 },
  'p99 of writes during a backup ÷ without': { atMost: 1.5 },
  'manager grows, MiB': { atMost: 20 },
  'agent with its image process grows, MiB': { atMost: 128 },
  'seconds that are not stored yet, p95': { atMost: 5 },
};
