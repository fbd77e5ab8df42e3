import Type from 'typebox';
import { isDailyWindow } from '../../core/daily-window.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { identifier, text } from '../../../../base/core/parameters/fields.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import { parasError } from '../../../../base/core/parameters/violation.ts';

/** Sets the time of the daily backup. Requires a first backup of the cluster. */
export const updateColdbackPeriod = defineMission<Services>()({
  jobType: 'update_cluster_coldback_time_period',
  aliases: [],
  touches: 'named clusters',
  summary: 'Set the time of the daily backup of a cluster',
  paras: Type.Object({
    cluster_id: identifier({
      description: 'The cluster.',
      codes: { missing: 70_503, invalid: 70_503 },
      example: '1',
    }),
    time_period_str: text({
      description:
        'HH:MM:SS-HH:MM:SS in UTC. The daily backup starts in this period, or as soon as possible after it.',
      form: 'window',
      maxLength: 17,
      codes: { invalid: 70_516 },
      example: '01:00:00-02:00:00',
    }),
  }),
  prepared: Type.Object({}),
  example: { cluster_id: '1', time_period_str: '01:00:00-02:00:00' },
  doneText: 'update coldback time period successfully',

  async admit({ catalog }, { cluster_id: id, time_period_str: period }) {
    if (!isDailyWindow(period)) {
      const rule = 'must be two different times of day such as 01:00:00-02:00:00';
      throw parasError('time_period_str', period, rule, 70_516);
    }
    await catalog.database.read((sql) => requireCluster(catalog, sql, id));
    return { admitted: true, locks: [] };
  },

  prepare: () => Promise.resolve({}),
  plan: ({ cluster_id: id, time_period_str: period }) =>
    serial('update_cluster_coldback_time_period', 'set the time of backups', [setPeriod(id, period)]),
  attachment: () => null,
});

function setPeriod(id: number, period: string): Step<Services> {
  return {
    kind: 'step',
    key: 'set',
    title: `back up at ${period} UTC`,
    deadlineMs: 20_000,
    async run({ services: { catalog }, signal }) {
      await catalog.database.write((sql) => catalog.backups.setPeriod(sql, clusterId(id), period), signal);
      return null;
    },
  };
}
