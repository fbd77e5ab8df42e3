import { anyAborted, linkedSignal } from '../../base/core/abort.ts';
import { KlusterError, violationsError } from '../../base/core/errors/kluster-error.ts';
import type { Json, JsonObject } from '../../base/core/json.ts';
import { parseParameters } from '../../base/core/parameters/parse.ts';
import type { PreviewJson } from '../../base/core/api/rest-types.ts';
import type { ImmediateJob } from '../jobs/immediate.ts';
import { shownParas, withoutSecretsOf } from '../jobs/secrets.ts';

/** In ms; consoles wait for at most 30 s. */
const answerDeadlineMs = 25_000;

/** For job types that answer at once, a preview only checks the parameters. */
export function checkedOnly<Services>(job: ImmediateJob<Services>, paras: Json | undefined): PreviewJson {
  const parsed = parseParameters(job.paras, paras);
  if (!parsed.ok) throw violationsError(parsed.violations);
  return {
    job_type: job.jobType,
    paras: shownParas(job.paras, parsed.value as Json),
    prepared: null,
    plan: null,
    notes: [`${job.jobType} answers at once and has no steps: only its parameters were checked`],
    waiting_for: [],
    expected_seconds: null,
  };
}

/** Runs a job that answers at once. A job that only reads is stopped when its caller disconnects. */
export async function answerImmediately<Services>(
  job: ImmediateJob<Services>,
  request: { readonly services: Services; readonly paras: Json | undefined; readonly gone: AbortSignal },
): Promise<JsonObject | null> {
  const parsed = parseParameters(job.paras, request.paras);
  if (!parsed.ok) throw violationsError(parsed.violations);
  const deadline = job.changes ? linkedSignal() : linkedSignal(request.gone);
  const timer = setTimeout(() => {
    deadline.abort(
      new KlusterError('step_deadline', `${job.jobType} did not end within ${String(answerDeadlineMs)} ms`),
    );
  }, answerDeadlineMs);
  try {
    const answer = job.answer(request.services, parsed.value, deadline.signal);
    if (job.changes) return await answer;
    // A read may need long to notice its signal. The client would then take the manager for dead.
    await Promise.race([answer, anyAborted(deadline.signal)]);
    deadline.signal.throwIfAborted();
    return await answer;
  } catch (error) {
    throw withoutSecretsOf(job.paras, parsed.value as JsonObject, error);
  } finally {
    clearTimeout(timer);
    deadline.release();
  }
}
