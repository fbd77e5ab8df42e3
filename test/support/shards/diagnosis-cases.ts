import { expect } from 'vitest';
import { storageNodeId } from '../../../src/base/core/ids.ts';
import type { HaMode } from '../../../src/base/core/model.ts';
import { diagnose } from '../../../src/control/ha/diagnose/diagnose.ts';
import type { ShardAction } from '../../../src/control/ha/diagnose/diagnosis.ts';
import type { ShardState } from '../../../src/control/ha/diagnose/shard-states.ts';
import { defaultFailoverPolicy, type NodeAnswer } from '../../../src/control/ha/observe/shard-observation.ts';
import { seen, shard } from './shard-observations.ts';

/** A row in a table of states: the answers of the nodes, and the expected diagnosis. */
export type DiagnosisCase = readonly [
  situation: string,
  answers: readonly (NodeAnswer | null)[],
  state: ShardState,
  action: ShardAction['kind'] | null,
  on?: number,
];

function actedOn(action: ShardAction | null): number | null {
  if (action === null) return null;
  return action.kind === 'reroute' ? action.comp.id : action.node.id;
}

export function checkDiagnosis(
  haMode: HaMode,
  fullsyncLevel: number,
  [, answers, state, action, on]: DiagnosisCase,
): void {
  const nodes = answers.map((answer, index) => seen(index + 1, answer));
  const diagnosis = diagnose({
    ...shard,
    haMode,
    fullsyncLevel,
    acknowledgements: fullsyncLevel,
    nodes,
    recentFailovers: 0,
    stopped: [],
    failoverPolicy: defaultFailoverPolicy,
    routes: [],
  });
  expect(diagnosis).toMatchObject({ state, reason: expect.stringMatching(/\S/) });
  expect(diagnosis.action?.kind ?? null).toBe(action);
  expect(actedOn(diagnosis.action)).toBe(on === undefined ? null : storageNodeId(on));
}
