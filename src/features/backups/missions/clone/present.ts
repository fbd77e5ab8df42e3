import Type from 'typebox';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { numberOf, type SqlRow } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { childJob } from '../../../../control/missions/child-job.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';

interface Named {
  readonly id: number;
  readonly name: string;
}

export const backupStep = ({ id, name }: Named, storage: string): Step<Services> =>
  childJob({
    key: 'backup',
    title: `back up ${name} in ${storage}`,
    weight: 10,
    deadlineMs: stalledMs,
    jobType: 'manual_backup_cluster',
    paras: () => ({ cluster_id: String(id), storage }),
    notes: ({ notes }) => notes,
  });

/** Output of `presentStep`. `micros`: since 1970. */
export const Present = Type.Object({ time: Type.String(), micros: Type.Integer() });

const clock = 'SELECT CEIL(UNIX_TIMESTAMP(NOW(6)) * 1000) AS ms';
const msOf = (row: SqlRow): number => numberOf(row, 'ms');

const longestWaitMs = 30_000;

/**
 * Finds a time whose restore has all commits until now, and none after the end of the step.
 * Commits have the times of their servers, whose clocks may be ahead
 * of the manager's. It is a whole second, because clients of the API know no others.
 */
export function presentStep({ id, name }: Named): Step<Services> {
  return {
    kind: 'step',
    key: 'present',
    title: `read the time on the servers of ${name}`,
    deadlineMs: 60_000,
    retry: restartRetry,
    async run(context) {
      const { services, signal } = context;
      const { database, shards, backups } = services.catalog;
      const found = await database.read(
        async (sql) => ({
          shards: await shards.listFull(sql, clusterId(id)),
          clocks: await sql.rows(clock, [], msOf),
          backups: (await backups.list(sql, id)).map(({ takenAt }) => takenAt.getTime()),
        }),
        signal,
      );
      const ofShards = await Promise.all(
        found.shards.map(async (shard) => {
          const { access, primary } = await readShard(services, shard.id, signal);
          return (await access.mysql(primary, signal, (session) => session.query(clock))).map(msOf);
        }),
      );
      const clocks = [...found.clocks, ...ofShards.flat()];
      const latest = Math.max(Date.now(), ...found.backups, ...clocks);
      const micros = (Math.floor(latest / 1000) + 1) * 1_000_000;
      // The readings are rounded up, and a timer may end a little early.
      const aheadMs = micros / 1000 - Math.min(...clocks) + 5;
      await sleep(Math.min(aheadMs, longestWaitMs), signal);
      if (aheadMs > longestWaitMs)
        await context.note(
          `the clocks of the machines differ, so this time also includes commits of the next ${String(Math.ceil((aheadMs - longestWaitMs) / 1000))} s`,
        );
      return { time: restoreTimeText(micros), micros };
    },
  };
}
