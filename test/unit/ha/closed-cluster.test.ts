import { describe, expect, it } from 'vitest';
import type { Closure } from '../../../src/base/core/model.ts';
import { diagnose } from '../../../src/control/ha/diagnose/diagnose.ts';
import {
  groupMember,
  groupPrimary,
  primary,
  replica,
  seen,
  shard,
} from '../../support/shards/shard-observations.ts';

const answers = { rbr: [primary, replica, replica], mgr: [groupPrimary(1), groupMember(1), groupMember(1)] };

describe.for(['rbr', 'mgr'] as const)('the primary of a shard with the mode %s', (haMode) => {
  it.for<[Closure['refuses'] | undefined, boolean, string, string | undefined]>([
    ['writes', false, 'primary_open', 'close_for_clients'],
    ['queries', false, 'primary_open', 'close_for_clients'],
    ['writes', true, 'healthy', undefined],
    ['nothing', true, 'primary_closed', 'open'],
    ['nothing', false, 'healthy', undefined],
    [undefined, true, 'healthy', undefined],
  ])('in a cluster that refuses %s, with read_only %s, is %s', ([refuses, readOnly, state, action]) => {
    const nodes = answers[haMode].map((answer, index) =>
      seen(index + 1, index === 0 ? { ...answer, readOnly } : answer),
    );
    const closure = refuses && { refuses, reason: 'it is a standby', hint: '' };
    const found = diagnose({ ...shard, haMode, nodes, closure });
    expect([found.state, found.action?.kind]).toEqual([state, action]);
  });
});
