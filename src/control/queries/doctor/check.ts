import type { Services } from '../../jobs/services.ts';
import type { Facts } from './facts.ts';
import type { Finding } from './findings.ts';

export interface CheckResult {
  readonly findings: readonly Finding[];
  /** No differences, but an operator should know them. */
  readonly notices?: readonly Finding[];
}

export interface CheckLimits {
  /** How long the tables of users may be read. */
  readonly readMs: number;
  readonly signal: AbortSignal;
}

/** A check that a feature adds to the doctor. The `where` of a finding begins with `cluster 7` if it is about one cluster. */
export interface DoctorCheck {
  /** A slow check runs once. The others are repeated, and only findings that last are reported. */
  readonly isSlow?: true;
  run(services: Services, facts: Facts, limits: CheckLimits): Promise<CheckResult>;
}

export async function runChecks(
  checks: readonly DoctorCheck[],
  ...given: Parameters<DoctorCheck['run']>
): Promise<Required<CheckResult>> {
  const results = await Promise.all(checks.map((check) => check.run(...given)));
  return {
    findings: results.flatMap(({ findings }) => findings),
    notices: results.flatMap(({ notices = [] }) => notices),
  };
}
