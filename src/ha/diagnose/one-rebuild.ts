import type { Diagnosis, RebuildAction } from './diagnosis.ts';

/** One rebuild at a time. The node is chosen among the candidates when the job is submitted. */
export function oneRebuild(
  faults: readonly Diagnosis[],
  urgent: boolean,
): (Diagnosis & { readonly action: RebuildAction }) | null {
  const all = faults.flatMap(({ action, ...fault }) =>
    action?.kind === 'rebuild' ? [{ ...fault, action }] : [],
  );
  const [first, ...rest] = all;
  if (first === undefined) return null;
  const others = rest.map(({ action: { node, cause } }) => ({ node, cause }));
  return { ...first, action: { ...first.action, others, urgent } };
}
