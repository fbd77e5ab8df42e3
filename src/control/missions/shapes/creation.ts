import { comfortableNodes } from '../placing/nodes-for-mode.ts';
import type { Change } from './change.ts';
import { shapeChanges } from './shape-changes.ts';
import type { Shape, WantedShape } from './shape.ts';
import { variableChanges } from './variable-changes.ts';

export interface Creation {
  /** Of create_cluster. */
  readonly paras: Change['paras'];
  /** What create_cluster cannot do. */
  readonly changes: readonly Change[];
}

/** How to make a new cluster of a shape. */
export function creationOf(wanted: WantedShape & Pick<Shape, 'settings'>): Creation {
  const {
    cpu_cores: cores = 0,
    comp_cpu_cores: _cores,
    comp_cpu_limit_mode: _mode,
    ...common
  } = wanted.settings;
  const least = common.ha_mode === 'no_rep' ? 1 : comfortableNodes;
  const nodes = Math.max(least, Math.min(...wanted.shards.map((shard) => shard.nodes ?? least)));
  // Only resize_cluster takes fractions.
  const settings = { ...common, ...(Number.isInteger(cores) && cores > 0 && { cpu_cores: cores }) };
  const shards = wanted.shards.map(() => ({
    nodes,
    conf_degrade_state: 'OFF' as const,
    conf_degrade_time: 0,
  }));
  const changes = shapeChanges({ settings, shards }, wanted);
  return {
    paras: { ...settings, shards: shards.length, nodes },
    changes: [...changes, ...variableChanges(wanted, () => ({ isNeeded: true }))].map(
      // Nothing that somebody has had is removed.
      (change) => ({ ...change, removes: false }),
    ),
  };
}
