import { Check } from 'typebox/value';
import type { OperationHost } from '../../../../base/client/agent-operation.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { until } from '../../../../base/core/timing.ts';
import { textOf } from '../../../../base/engines/sql.ts';
import type { StepContext } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { archiveKey } from '../../catalog/archives.ts';
import { ArchiveFacts } from '../../core/operations.ts';
import type { PlaceOrder } from './place.ts';

/** In ms. The first backup of each night makes a new image. */
const sharedMs = 12 * 3_600_000;
/** In ms; logs are normally stored within two seconds. */
const logsMs = 10_000;

/**
 * From when on an image of the metadata server is good enough for a backup. The stored logs must lead from it to the present.
 * @returns ISO 8601; null if the backup needs a new image
 */
export async function sharedSince(
  { services, signal }: StepContext<Services>,
  host: OperationHost,
  { storage, folder }: PlaceOrder,
): Promise<string | null> {
  const { database, backups } = services.catalog;
  const [executed = ''] = await database.read(
    (sql) => sql.rows('SELECT @@GLOBAL.gtid_executed AS value', [], (row) => textOf(row, 'value')),
    signal,
  );
  try {
    await until(signal, logsMs, 'the logs of the metadata server', async () => {
      const { progress } = await host.operation(archiveKey({ folder, storage: { name: storage } }), {
        signal,
      });
      const facts = progress?.facts;
      const isWhole =
        Check(ArchiveFacts, facts) &&
        facts.missing === '' &&
        GtidSet.parse(facts.gtids).contains(GtidSet.parse(executed));
      return isWhole || 'some are not stored';
    });
  } catch (error) {
    if (signal.aborted || !(error instanceof KlusterError)) throw error;
    return null;
  }
  // A test may have failed because of the image, or of a log after it.
  const failures = await database.read((sql) => backups.failedTrials(sql), signal);
  return new Date(Math.max(Date.now() - sharedMs, ...failures.map((at) => at.getTime()))).toISOString();
}
