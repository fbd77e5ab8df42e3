import { expect, test } from 'vitest';
import { Layout } from '../../../bench/scale/layout.ts';
import { answerOf } from '../../../bench/scale/mysql-answers.ts';
import { updateGrants } from '../../../src/base/engines/mysql/accounts/update-grants.ts';
import { readNodeState } from '../../../src/base/engines/mysql/replication/node-state.ts';

test('a simulated replica answers with every column that the check of a node reads', async () => {
  const layout = new Layout(3);
  const query = (text: string) => Promise.resolve(answerOf(layout, layout.node(1), text)?.rows ?? []);
  expect(await readNodeState({ query })).toMatchObject({
    channel: { autoPosition: true, receiverRunning: true, applierRunning: true, error: null },
  });
});

test('a simulated primary answers the check of its accounts', async () => {
  const layout = new Layout(3);
  const answer = (text: string) => answerOf(layout, layout.node(0), text) ?? expect.fail(`unknown: ${text}`);
  const query = (text: string) => Promise.resolve(answer(text).rows);
  const session = { query, rows: query, execute: () => expect.fail('nothing changes') };
  expect(await updateGrants(session, { compute: 'compute', monitor: 'monitor' })).toBe(true);
});
