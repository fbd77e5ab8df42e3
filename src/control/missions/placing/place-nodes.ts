import { unfinishedJobIds } from '../../catalog/jobs.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { place, type NodeDemand, type Placement } from '../../../base/core/placement.ts';
import { fittingMachines, type VersionNeed } from '../../../base/core/placement/versions.ts';
import { candidateMachines, candidatesUnasked, type Candidate, type Candidates } from './candidates.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { computePlaceOn, storagePlaceOn, type ComputePlace, type StoragePlace } from './places.ts';
import { withOneArchitecture } from '../../../base/core/placement/architecture.ts';

export interface NodesToPlace {
  readonly storage?: {
    readonly addresses: readonly string[] | undefined;
    readonly shards: number;
    readonly nodesPerShard: number;
    readonly demand: NodeDemand;
    readonly mysql?: VersionNeed;
    /** Of the processors of a shard that the nodes copy. */
    readonly architecture?: string | undefined;
  };
  readonly compute?: {
    readonly addresses: readonly string[] | undefined;
    readonly nodes: number;
    readonly demand: NodeDemand;
  };
  /** Error code for missing machines; default: the code of the error catalogue. */
  readonly lackingCode?: number;
}

interface PlacedNodes {
  /** Nodes by shard; the first node of each shard becomes the primary. */
  readonly shards: readonly (readonly StoragePlace[])[];
  readonly comps: readonly ComputePlace[];
}

const nobody: Candidates = { candidates: [], leftOut: [] };

interface Found {
  readonly storage: Candidates;
  readonly computer: Candidates;
}

/**
 * Chooses the machine of each node. Warnings for the operator become notes of the job.
 * @throws KlusterError not_enough_storage_machines, not_enough_computer_machines, version_mismatch, clone_refused
 */
export async function placeNodes(context: StepContext<Services>, order: NodesToPlace): Promise<PlacedNodes> {
  const { services, signal } = context;
  const { storage, compute } = order;
  const found = {
    storage: storage
      ? ofOneKind(await candidateMachines(services, 'storage', storage.addresses, signal), storage)
      : nobody,
    computer: compute ? await candidateMachines(services, 'computer', compute.addresses, signal) : nobody,
  };
  const placement = placeOn(found, order);
  for (const warning of placement.warnings) await context.note(warning);
  for (const reason of [...found.storage.leftOut, ...found.computer.leftOut]) {
    await context.note(`a machine is not used: ${reason}`);
  }
  return {
    shards: placement.groups.map((group) => group.map(storagePlaceOn)),
    comps: placement.computeNodes.map(computePlaceOn),
  };
}

/** The nodes of a shard must be able to copy each other. */
function ofOneKind(
  { candidates, leftOut }: Candidates,
  {
    shards: groups,
    nodesPerShard: nodesPerGroup,
    demand,
    mysql = {},
    architecture,
  }: NonNullable<NodesToPlace['storage']>,
): Candidates {
  const spread = (machines: readonly Candidate[]): number => {
    const placement = place<Candidate>({ storage: { machines, groups, nodesPerGroup, demand } });
    const hostsIn = (group: readonly Candidate[]): number =>
      new Set(group.map(({ hostaddr }) => hostaddr)).size;
    return placement.placed ? Math.min(...placement.groups.map(hostsIn)) : 0;
  };
  const isCopied = nodesPerGroup > 1 || architecture !== undefined;
  const alike = isCopied
    ? withOneArchitecture(candidates, architecture, spread)
    : { machines: candidates, leftOut: [] };
  const fitting = fittingMachines(alike.machines, mysql, spread);
  return { candidates: fitting.machines, leftOut: [...leftOut, ...alike.leftOut, ...fitting.leftOut] };
}

/**
 * Refuses a request before it becomes a job if, according to the catalog, no machine has enough capacity.
 * While other jobs run, nothing is refused, because they may free capacity.
 * @throws KlusterError not_enough_storage_machines, not_enough_computer_machines
 */
export async function requireRoom(services: Services, order: NodesToPlace): Promise<void> {
  if ((await services.catalog.database.read(unfinishedJobIds)).length > 0) return;
  const { storage, compute } = order;
  placeOn(
    {
      storage: storage ? await candidatesUnasked(services, 'storage', storage.addresses) : nobody,
      computer: compute ? await candidatesUnasked(services, 'computer', compute.addresses) : nobody,
    },
    order,
  );
}

function placeOn(
  found: Found,
  { storage, compute, lackingCode }: NodesToPlace,
): Extract<Placement<Candidate>, { placed: true }> {
  const placement = place<Candidate>({
    ...(storage && {
      storage: {
        machines: found.storage.candidates,
        groups: storage.shards,
        nodesPerGroup: storage.nodesPerShard,
        demand: storage.demand,
      },
    }),
    ...(compute && {
      compute: { machines: found.computer.candidates, nodes: compute.nodes, demand: compute.demand },
    }),
  });
  if (placement.placed) return placement;
  throw new KlusterError(
    placement.lacking === 'storage' ? 'not_enough_storage_machines' : 'not_enough_computer_machines',
    [...placement.reasons, ...found[placement.lacking].leftOut].join('; '),
    lackingCode === undefined ? {} : { code: lackingCode },
  );
}
