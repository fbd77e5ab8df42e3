import type { PlanJson } from '../../base/core/api/plan-json.ts';
import { sharedAbort } from '../../base/core/shared-abort.ts';
import { whenAborted } from '../../base/core/timing.ts';
import type { PlacedNode, PlacedStep } from './placed-plan.ts';

/** Callbacks for running a plan forward. */
export interface ForwardActions<Services> {
  /**
   * Resolves when the step is finished and stored. Rejects when it finally failed or `signal` was aborted.
   */
  runStep(step: PlacedStep<Services>, signal: AbortSignal): Promise<void>;
  passPointOfNoReturn(): Promise<void>;
  /** Whether a failed member of a parallel group stops the other members. */
  failureStopsSiblings(): boolean;
}

/** Reason of the abort signal when a parallel step has failed. */
export class SiblingFailed extends Error {
  override readonly name = 'SiblingFailed';

  constructor(cause: unknown) {
    super('stopped because a step beside it failed', { cause });
  }
}

/**
 * Runs the steps in the order of the plan: serial members in sequence, parallel members together. Rejects
 * with the error of the first failed step, after all running steps have ended.
 */
export async function walkForward<Services>(
  node: PlacedNode<Services>,
  actions: ForwardActions<Services>,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted();
  switch (node.kind) {
    case 'step':
      await actions.runStep(node, signal);
      return;
    case 'serial':
      for (const member of node.members) await walkForward(member, actions, signal);
      return;
    case 'parallel':
      await walkTogether(node.members, actions, signal);
      return;
    case 'point_of_no_return':
      await actions.passPointOfNoReturn();
  }
}

async function walkTogether<Services>(
  members: readonly PlacedNode<Services>[],
  actions: ForwardActions<Services>,
  signal: AbortSignal,
): Promise<void> {
  const group = sharedAbort();
  const stopListening = whenAborted(signal, () => group.abort(signal.reason));
  let first: { readonly error: unknown } | undefined;
  const walkMember = async (member: PlacedNode<Services>) => {
    try {
      await walkForward(member, actions, group.signal);
    } catch (error) {
      first ??= { error };
      if (actions.failureStopsSiblings()) group.abort(new SiblingFailed(error));
    }
  };
  try {
    await Promise.all(members.map(walkMember));
  } finally {
    stopListening();
  }
  if (first !== undefined) throw first.error;
}

/**
 * Visits the steps in reverse order: serial members from last to first, parallel members together. Rejects
 * with the first error of `undoStep`, after all visits have ended.
 */
export async function walkBackward<Services>(
  node: PlacedNode<Services>,
  undoStep: (step: PlacedStep<Services>) => Promise<void>,
): Promise<void> {
  switch (node.kind) {
    case 'step':
      await undoStep(node);
      return;
    case 'serial':
      for (const member of node.members.toReversed()) await walkBackward(member, undoStep);
      return;
    case 'parallel': {
      const visits = await Promise.allSettled(node.members.map((member) => walkBackward(member, undoStep)));
      const rejected = visits.find((visit) => visit.status === 'rejected');
      if (rejected !== undefined) throw rejected.reason;
      return;
    }
    case 'point_of_no_return':
  }
}

/** A plan without its functions, for storage and display. */
export function planJson<Services>(node: PlacedNode<Services>): PlanJson {
  switch (node.kind) {
    case 'step': {
      const { title, weight = 1 } = node.step;
      return { kind: 'step', path: node.path, title, weight };
    }
    case 'serial':
    case 'parallel':
      return { kind: node.kind, path: node.path, title: node.title, steps: node.members.map(planJson) };
    case 'point_of_no_return':
      return { kind: 'point_of_no_return' };
  }
}
