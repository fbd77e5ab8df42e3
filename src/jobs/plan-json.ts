import type { PlanJson } from '../core/api/plan-json.ts';
import type { PlacedNode } from './placed-plan.ts';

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
