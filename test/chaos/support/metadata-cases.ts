import { underscoreAddress } from '../../../src/base/core/model.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { MetadataNodeJson } from '../../../src/base/core/api/rest-types.ts';
import type { MissionCase, SweepJob, SweepState } from './mission-case.ts';

const metadata = { cluster_id: '-1' } as const;
const growth: SweepJob = { jobType: 'add_nodes', paras: { ...metadata, nodes: '1' } };
/** At least as many as `delete_node` needs, and at most as many as a test machine can run. */
const nodes = { fewest: 3, most: 5 };

function nodeOf({ metadata: all }: SweepState, role: MetadataNodeJson['role']): MetadataNodeJson {
  const found = all.findLast((node) => node.role === role);
  if (found === undefined) throw new Error(`the metadata cluster has no ${role}`);
  return found;
}

function replica(state: SweepState): JsonObject {
  const { hostaddr, port } = nodeOf(state, 'replica');
  return { hostaddr, port: String(port) };
}

const whole = (state: SweepState): SweepJob | null => (state.metadata.length < nodes.fewest ? growth : null);

/** Jobs that change the servers in which their own records are stored. */
export const metadataCases: readonly MissionCase[] = [
  {
    name: 'add_nodes:metadata',
    ...growth,
    part: 'metadata',
    paras: () => growth.paras,
    before: (state) =>
      state.metadata.length >= nodes.most
        ? { jobType: 'delete_node', paras: { ...metadata, ...replica(state) } }
        : null,
  },
  {
    name: 'manual_switch:metadata',
    jobType: 'manual_switch',
    part: 'metadata',
    needs: ['add_nodes:metadata'],
    before: whole,
    paras: (state) => ({ ...metadata, master_hostaddr: underscoreAddress(nodeOf(state, 'source')) }),
  },
  {
    name: 'rebuild_node:metadata',
    jobType: 'rebuild_node',
    part: 'metadata',
    needs: ['add_nodes:metadata'],
    before: whole,
    paras: (state) => ({ ...metadata, rb_nodes: [replica(state)], allow_pull_from_master: '1' }),
  },
  {
    name: 'delete_node:metadata',
    jobType: 'delete_node',
    part: 'metadata',
    needs: ['add_nodes:metadata'],
    before: whole,
    paras: (state) => ({ ...metadata, ...replica(state) }),
  },
];
