import { expect, it } from 'vitest';
import type { InstanceView } from '../../../src/base/core/agent-protocol.ts';
import { areWatched } from '../../../src/control/ha/watch/pace.ts';
import { instanceView, node, standing } from '../../support/shards/shard-observations.ts';

const view: InstanceView = { ...instanceView(1), standing };
const nodes = [node(1), node(2)];

it('needs a recent report of every agent, with an answering node and its replication state', () => {
  const watched = (second: Parameters<typeof areWatched>[1]): boolean =>
    areWatched(nodes, (of) => (of.id === node(1).id ? { silentMs: 400, instance: view } : second(of)));
  const { standing: _, ...unseen } = view;
  expect(watched(() => ({ silentMs: 500, instance: view }))).toBe(true);
  expect(watched(() => ({ silentMs: 1700, instance: view }))).toBe(false);
  expect(watched(() => null)).toBe(false);
  expect(watched(() => ({ silentMs: 500, instance: null }))).toBe(false);
  expect(watched(() => ({ silentMs: 500, instance: unseen }))).toBe(false);
  const mute = { ...view, health: { answers: false, reason: 'it hangs', hearsSource: null } };
  expect(watched(() => ({ silentMs: 500, instance: mute }))).toBe(false);
});
