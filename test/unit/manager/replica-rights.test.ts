import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import type { Services } from '../../../src/control/jobs/services.ts';
import { replicaRightsRound } from '../../../src/control/manager/replica-rights.ts';

const minute = 60_000;
const statementsOfChange = 8;

function fakeShard() {
  const node = (memberState: string) => ({
    memberState,
    status: 'active',
    isWide: false,
    hangs: false,
    isReadOnly: memberState !== 'source',
    sessions: 0,
  });
  const [primary, first, second] = [node('source'), node('replica'), node('replica')];
  const state = { log: [] as string[], clients: 2, refusesRevoke: false };
  const answer = (at: typeof primary, text: string) => {
    if (text.includes('mysql.db')) return at.isWide ? [{ found: '1' }] : [];
    if (text.includes('super_read_only')) return [{ value: at.isReadOnly ? '1' : '0' }];
    if (text.includes('wait_for')) return [{ enabled: '1', wait_for: '1' }];
    if (text.includes('global_status')) return [{ value: String(state.clients) }];
    expect(at).toBe(primary);
    if (state.refusesRevoke && text.startsWith('REVOKE')) throw new Error('refused');
    state.log.push(text);
    return [];
  };
  const access = {
    account: () => ({ user: 'kluster_monitor' }),
    async mysql(at: typeof primary, _: AbortSignal, work: (session: SqlSession) => Promise<boolean>) {
      at.sessions += 1;
      if (at.hangs) throw new Error('no answer');
      const query = (text: string) => Promise.resolve(answer(at, text));
      return await work({ query, rows: query, execute: () => expect.fail('nothing is executed') });
    },
  };
  const catalog = {
    database: { peek: () => Promise.resolve([{ id: 1 }]) },
    rememberedShards: { get: () => Promise.resolve({ nodes: [primary, first, second], access }) },
  };
  const round = replicaRightsRound({ catalog, logger: { debug: vi.fn() } } as unknown as Services);
  const after = (ms: number): Promise<void> => {
    vi.advanceTimersByTime(ms);
    return round(new AbortController().signal);
  };
  return { primary, first, second, state, after };
}
type Shard = ReturnType<typeof fakeShard>;

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

test('replicas are asked once an hour, and two with old rights cause one change', async () => {
  const { primary, first, second, state, after } = fakeShard();
  await after(0);
  [first.isWide, second.isWide] = [true, true];
  await after(59 * minute);
  expect([primary.sessions, first.sessions, second.sessions]).toEqual([0, 1, 1]);
  await after(minute);
  await after(minute);
  expect(state.log).toHaveLength(statementsOfChange);
});

test.each<[string, (shard: Shard, holds: boolean) => void]>([
  ['another replica hangs', ({ second }, holds) => void (second.hangs = holds)],
  ['a node is being created', ({ second }, holds) => void (second.status = holds ? 'creating' : 'active')],
  ['the primary is closed', ({ primary }, holds) => void (primary.isReadOnly = holds)],
  ['no replica acknowledges', ({ state }, holds) => void (state.clients = holds ? 0 : 1)],
])('while %s, the change waits', async (_, set) => {
  const shard = fakeShard();
  shard.first.isWide = true;
  set(shard, true);
  await shard.after(0);
  expect(shard.state.log).toEqual([]);
  set(shard, false);
  await shard.after(minute);
  expect(shard.state.log).toHaveLength(statementsOfChange);
});

test('a stopped replica is not asked, and does not hold up the change', async () => {
  const { first, second, state, after } = fakeShard();
  [first.isWide, second.status] = [true, 'manual_stop'];
  await after(0);
  expect([second.sessions, state.log.length]).toEqual([0, statementsOfChange]);
});

test('a change that fails is repeated only after a minute', async () => {
  const { primary, first, state, after } = fakeShard();
  [first.isWide, state.refusesRevoke] = [true, true];
  for (const ms of [0, 30_000, 30_000]) await after(ms);
  expect(primary.sessions).toBe(2);
});
