import type { FastifyBaseLogger } from 'fastify';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../base/core/json.ts';
import { withValuesOf } from '../../base/core/user-values.ts';
import type { JobView } from '../jobs/mission.ts';
import type { JobTypes } from './job-types.ts';

/**
 * The attachment that the mission creates for its job. An error in this code must not look like a failed job.
 */
export function attachmentOf<Services>(
  view: JobView,
  jobTypes: JobTypes<Services>,
  logger: FastifyBaseLogger,
): JsonObject | null {
  try {
    const attachment = jobTypes.mission(view.jobType)?.attachment(view) ?? null;
    return attachment && withValuesOf(view.error, attachment);
  } catch (error) {
    logger.error({ job: view.id, reason: errorText(error) }, 'the attachment of a job could not be made');
    return null;
  }
}
