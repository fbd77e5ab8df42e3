import type { CertificateProblem } from '../../jobs/services.ts';
import { finding, type Finding } from './findings.ts';

/** Machines whose database servers nobody verifies, or not much longer. */
export function compareCertificates(problems: readonly CertificateProblem[]): readonly Finding[] {
  return problems.map(({ hostaddr, why, until }) => {
    const where = `machine ${hostaddr}`;
    if (until === null) return finding('certificate_missing', where, why);
    const day = until.toISOString().slice(0, 10);
    return finding('certificate_not_renewed', where, `its certificate ends on ${day}: ${why}`);
  });
}
