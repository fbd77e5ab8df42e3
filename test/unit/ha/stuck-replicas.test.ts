import { expect, test } from 'vitest';
import { isStuck } from '../../../src/control/ha/diagnose/diagnose-replica.ts';
import type { NodeAnswer } from '../../../src/control/ha/observe/shard-observation.ts';
import { following, node, plain, primary, replica, uuid } from '../../support/shards/shard-observations.ts';

const stoppedBy = (applierError: string | null): NodeAnswer => ({
  ...replica,
  channel: { ...following, applierRunning: false, applierError },
});

test.for<readonly [string, NodeAnswer, boolean]>([
  ['a replica that is behind', { ...replica, gtids: `${uuid}:1-7` }, false],
  ['a replica that was restarted', stoppedBy(null), false],
  [
    'a replica at an interrupted branch',
    stoppedBy("XAER_RMFAIL in the ACTIVE state, query 'ROLLBACK'"),
    false,
  ],
  [
    'a replica with a write of its own that still applies',
    { ...replica, gtids: `${uuid}:1-7,${plain.serverUuid}:1` },
    false,
  ],
  ['a former primary that only has to follow', plain, false],
  ['a former primary with further transactions', { ...plain, gtids: `${uuid}:1-11` }, true],
  ['a replica that has failed to import a file', stoppedBy('Tablespace is missing'), true],
  ['a node that lacks purged transactions', { ...plain, gtids: `${uuid}:1-2` }, true],
])('whether only a rebuild helps: %s', ([, answer, expected]) => {
  const source = { node: node(1), answer: { ...primary, purged: `${uuid}:1-5` } };
  expect(isStuck({ node: node(2), answer }, source)).toBe(expected);
});
