import { KlusterError } from '../../core/errors/kluster-error.ts';
import { metadataShardId } from '../../core/ids.ts';
import { until } from '../../core/timing.ts';
import { readShardContext } from '../../ha/act/shard-context.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';

const patienceMs = 30_000;

/**
 * The health checks let commits of the metadata cluster wait for its new replicas. Until then no replica can replace the
 * primary, so the job does not end before.
 */
export function awaitAcknowledgements(): Step<Services> {
  return {
    kind: 'step',
    key: 'acknowledge',
    title: 'wait until commits need the new replicas',
    deadlineMs: 2 * patienceMs,
    async run(context) {
      const { services, signal } = context;
      try {
        await until(signal, patienceMs, 'the replicas to acknowledge', async () => {
          const { shard } = await readShardContext(services.catalog, metadataShardId, signal);
          return shard.acknowledgements >= shard.fullsyncLevel ? true : 'the primary cannot be replaced yet';
        });
      } catch (error) {
        if (!(error instanceof KlusterError) || error.kind !== 'step_deadline') throw error;
        await context.note(`${error.message}; the health checks continue`);
      }
      return null;
    },
  };
}
