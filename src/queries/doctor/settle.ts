import type { Finding } from './findings.ts';

/** A fault may pass through several states during its repair, each with other differences. */
const mostChecks = 4;

/**
 * Checks until there are no differences, or until two checks in a row find the same one. Only such lasting differences
 * are returned. If each check finds new ones, those of the last check are returned: no check has been clean.
 * @param rest waits between two checks
 */
export async function settledCheck<Result extends { readonly findings: readonly Finding[] }>(
  check: () => Promise<Result>,
  rest: () => Promise<void>,
): Promise<Result> {
  let last = await check();
  for (let checks = 1; checks < mostChecks && last.findings.length > 0; checks += 1) {
    await rest();
    const before = new Set(last.findings.map(keyOf));
    last = await check();
    const lasting = last.findings.filter((found) => before.has(keyOf(found)));
    if (lasting.length > 0) return { ...last, findings: lasting };
  }
  return last;
}

const keyOf = ({ what, where }: Finding): string => `${what} ${where}`;
