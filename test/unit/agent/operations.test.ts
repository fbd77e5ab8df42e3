import { pino } from 'pino';
import Type from 'typebox';
import { expect, test } from 'vitest';
import { defineOperation } from '../../../src/agent/operations/operation.ts';
import { Operations } from '../../../src/agent/operations/operations.ts';
import { pause } from '../../../src/base/core/timing.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { unusedInstances } from '../../support/fakes/unused-instances.ts';

const order = (name: string) => ({ kind: 'work', request: { name } });

/** An agent with one kind of operation, which notes its calls in `calls`. */
function agentIn(directory: string, calls: string[], cleanUp: () => Promise<void>): Promise<Operations> {
  const kind = defineOperation({
    name: 'work',
    request: Type.Object({ name: Type.String() }),
    subject: ({ name }) => (name === 'elsewhere' ? 'another node' : 'one node'),
    async run({ cleanedUp }, { name }) {
      if (name === 'elsewhere') await cleanedUp();
      return calls.push(`run ${name}`);
    },
    async cleanUp(_, { name }) {
      await cleanUp();
      calls.push(`clean up ${name}`);
    },
  });
  const logger = pino({ enabled: false });
  return Operations.open({ directory, kinds: [kind], instances: unusedInstances, secret: 'secret', logger });
}

test.for(['b', 'elsewhere'])(
  'the result does not wait for the clean-up, but the operation %s does',
  async (next) => {
    const calls: string[] = [];
    const cleaned = new AbortController();
    const operations = await agentIn(await scratchDirectory(), calls, () => pause(60_000, cleaned.signal));
    await operations.begin('a', order('a'));
    expect(await operations.view('a', 60_000)).toMatchObject({ state: 'done' });
    await operations.begin('b', order(next));
    expect(await operations.view('b', 50)).toMatchObject({ state: 'running' });
    cleaned.abort();
    await operations.view('b', 60_000);
    await operations.remove('b');
    expect(calls).toEqual(['run a', 'clean up a', `run ${next}`, `clean up ${next}`]);
  },
);

test('the next agent repeats a clean-up that has not ended, without running the operation again', async () => {
  const directory = await scratchDirectory();
  const calls: string[] = [];
  const first = await agentIn(directory, calls, () => Promise.reject(new Error('the disk fails')));
  await first.begin('a', order('a'));
  await first.view('a', 60_000);
  await first.close();
  for (let start = 0; start < 2; start += 1) {
    const next = await agentIn(directory, calls, () => Promise.resolve());
    expect(await next.view('a')).toMatchObject({ state: 'done', result: 1 });
    await next.close();
  }
  expect(calls).toEqual(['run a', 'clean up a']);
});
