import Type from 'typebox';
import { choice, integer } from '../../core/parameters/fields.ts';
import { defineImmediateJob } from '../../jobs/immediate.ts';
import type { Services } from '../../jobs/services.ts';
import { isMetadataScope, readScope, scopeParas } from './scope.ts';

const setNoswitchParas = Type.Object({
  ...scopeParas,
  timeout: integer({
    description: 'Seconds until automatic failover is allowed again.',
    unit: 'seconds',
    minimum: 1,
    maximum: 31_536_000,
    codes: { invalid: 70_005 },
    example: '3600',
  }),
  type: Type.Optional(
    choice(['1'], {
      description: 'Must be 1.',
      codes: { invalid: 70_005 },
      example: '1',
    }),
  ),
});

/**
 * Suspends automatic failover of rbr shards. Servers are still restarted, replication is still repaired, and
 * manual_switch works. The group of an mgr shard still elects its primary itself.
 */
export const setNoswitch = defineImmediateJob<Services>()({
  jobType: 'set_noswitch',
  aliases: [],
  summary: 'Suspend automatic failover for some time',
  paras: setNoswitchParas,
  example: { type: '1', timeout: '3600', cluster_id: '1', shard_id: '1' },
  changes: true,
  async answer({ catalog }, paras, signal) {
    if (await isMetadataScope(catalog, paras, signal)) {
      await catalog.metadataCluster.suspend(paras.timeout, signal);
      return {};
    }
    await catalog.database.write(async (sql) => {
      await catalog.noSwitches.set(sql, await readScope(catalog, sql, paras), paras.timeout);
    }, signal);
    return {};
  },
});
