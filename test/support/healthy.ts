import { setTimeout as sleep } from 'node:timers/promises';
import type { ManagerClient } from '../../src/base/client/manager.ts';
import type { DoctorJson } from '../../src/base/core/api/rest-types.ts';

/** In ms; the manager repairs a fault within this time. */
const settleMs = 45_000;

export async function askDoctor(client: ManagerClient): Promise<DoctorJson> {
  const reply = await client.submit({ job_type: 'doctor', paras: {}, user_name: 'test' });
  return reply.attachment as unknown as DoctorJson;
}

/** While a job runs, the doctor ignores its changes, so its result does not count. */
export const isIdle = (report: DoctorJson): boolean => report.clean && report.jobs_under_way.length === 0;

/** Fails if the doctor finds differences that do not disappear by themselves. */
export async function expectHealthy(
  client: ManagerClient,
  deadlineMs = settleMs,
  isEnough = (report: DoctorJson): boolean => report.clean,
): Promise<void> {
  const deadline = performance.now() + deadlineMs;
  let report = await askDoctor(client);
  while (!isEnough(report) && performance.now() < deadline) {
    await sleep(500);
    report = await askDoctor(client);
  }
  if (isEnough(report)) return;
  throw new Error(`the doctor finds differences that stay: ${JSON.stringify(report, null, 1)}`);
}
