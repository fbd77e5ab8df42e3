import { isDeadlineError, withDeadline } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress } from '../../../base/core/model.ts';
import { compareDefinitions, definedNodes } from '../../ha/observe/compare-definitions.ts';
import type { Services } from '../../jobs/services.ts';
import type { Facts } from './facts.ts';
import { finding, type Finding } from './findings.ts';
import { mapParallel } from './map-parallel.ts';
import { UnderWay } from './under-way.ts';

/** Compares the definitions of the compute nodes that work, in the clusters that no job changes. */
export async function examineDefinitions(
  { catalog }: Pick<Services, 'catalog'>,
  facts: Facts,
  { readMs, signal }: { readonly readMs: number; readonly signal: AbortSignal },
): Promise<{ readonly findings: readonly Finding[]; readonly notices: readonly Finding[] }> {
  const underWay = new UnderWay(facts.catalog);
  const readUntil = performance.now() + readMs;
  const working = facts.comps
    .filter(({ answer }) => answer?.failingDefinition === null)
    .map(({ comp }) => comp);
  const clusters = [...Map.groupBy(working, ({ clusterId }) => clusterId)].filter(
    ([id, comps]) => comps.length > 1 && !underWay.cluster(id),
  );
  const found = await mapParallel(clusters, async ([id, comps]) => {
    const where = `cluster ${String(id)}`;
    try {
      const { deviations } = await withDeadline(
        Math.max(readUntil - performance.now(), 1),
        signal,
        async (bounded) => {
          const all = await definedNodes(catalog, id, bounded);
          return compareDefinitions(
            { ...all, nodes: all.nodes.filter((node) => comps.some((comp) => comp.id === node.id)) },
            bounded,
          );
        },
      );
      return deviations.map(({ node, text }) =>
        finding('definitions_differ', `${where} ${node.name} ${colonAddress(node)}`, text),
      );
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof KlusterError) && !isDeadlineError(error)) throw error;
      return [finding('definitions_not_compared', where, errorText(error))];
    }
  });
  const differs = ({ what }: Finding): boolean => what === 'definitions_differ';
  return { findings: found.flat().filter(differs), notices: found.flat().filter((one) => !differs(one)) };
}
