import { PassThrough } from 'node:stream';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { addActivityRoutes } from '../../../src/features/activity/http/routes.ts';
import { run } from '../../../src/main/cli.ts';
import { ManagerClient } from '../../../src/base/client/index.ts';
import type { ClusterJson } from '../../../src/base/core/api/rest-types.ts';
import type { Role } from '../../../src/base/core/api/roles.ts';
import { startTestServer, topologyStub, type TestServer } from '../../support/api/http-server.ts';
import { activityStub, privateValue } from '../../support/fakes/activity-stub.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** What the API and the command line make of the answers of a cluster. `long/activity` has real clusters. */

const adminToken = 'correct-horse-battery';
const holder = '1-hq3k0c9x2b';
const activity = activityStub();
const clusters = ['shop', 'other'].map((name, index): ClusterJson => ({
  cluster_id: index + 1,
  cluster_name: `cluster_${name}`,
  nick_name: name,
  ha_mode: 'rbr',
  health: 'healthy',
  troubles: [],
  shards: [],
  comps: [],
  proxies: [],
}));

let server: TestServer;
let home: string;
const tokens = { admin: adminToken, viewer: '', operator: '', stranger: '' };
const as = (who: keyof typeof tokens): ManagerClient =>
  new ManagerClient({ url: server.url, token: tokens[who] });

beforeAll(async () => {
  home = await scratchDirectory();
  server = await startTestServer({
    config: { access: { bind: '127.0.5.1', tokens: [{ name: 'ops', token: adminToken }] } },
    routes: [(rest, options) => addActivityRoutes(rest, { ...options, activity })],
    topology: {
      ...topologyStub,
      clusters: async (_signal, only) => clusters.filter(({ cluster_id: id }) => only?.includes(id) ?? true),
      cluster: async (name, signal) =>
        clusters.find(({ nick_name: nick }) => nick === name) ?? topologyStub.cluster(name, signal),
    },
    namedClusters: async () =>
      clusters.map(({ cluster_id: id, nick_name: name }) => ({
        id,
        name,
        isDeleted: false,
        shards: [],
        comps: [],
      })),
  });
  const create = async (name: string, role: Role, cluster: string): Promise<string> =>
    (await as('admin').createToken({ name, role, clusters: [cluster] })).token;
  tokens.viewer = await create('viewer', 'viewer', 'shop');
  tokens.operator = await create('operator', 'operator', 'shop');
  tokens.stranger = await create('stranger', 'operator', 'other');
});
afterEach(() => {
  activity.asked.length = 0;
  vi.unstubAllEnvs();
});
afterAll(() => server.close());

const replies = (client: ManagerClient) =>
  [client.statements(1), client.statement(1, { id: 'x' }), client.sessions(1)] as const;

describe('rights', () => {
  it('viewers get figures and normalized statements, but no values', async () => {
    const [list, detail, sessions] = await Promise.all(replies(as('viewer')));
    expect(JSON.stringify([list, detail, sessions])).not.toMatch(new RegExp(`${privateValue}|hunter2`));
    expect([list, detail, sessions].map((reply) => reply.values_hidden)).toEqual([true, true, true]);
    expect(list.statements[0]).toMatchObject({ calls: 40, query: expect.stringContaining('$1') as string });
    expect(sessions.lock_waits).toHaveLength(6);
  });

  it('operators get values, but no passwords', async () => {
    for (const reply of await Promise.all(replies(as('operator')))) {
      expect(reply.values_hidden).toBe(false);
      expect(JSON.stringify(reply)).toContain(privateValue);
      expect(JSON.stringify(reply)).not.toContain('hunter2');
    }
  });

  it('a token for another cluster learns nothing', async () => {
    const calls = [...replies(as('stranger')), as('stranger').signalSession(1, holder, 'end')];
    for (const outcome of await Promise.allSettled(calls))
      expect(outcome).toMatchObject({ status: 'rejected', reason: { kind: 'cluster_not_found' } });
    expect(activity.asked).toEqual([]);
  });

  it('only operators cancel and end, with the start of the session, and each attempt is audited', async () => {
    await expect(as('viewer').signalSession(1, holder, 'cancel')).rejects.toMatchObject({
      kind: 'forbidden',
    });
    await expect(as('operator').signalSession(1, '1', 'end')).rejects.toMatchObject({ kind: 'bad_request' });
    await as('operator').signalSession(1, holder, 'end');
    expect(activity.asked).toEqual([{ session: 1, started: Number.parseInt('hq3k0c9x2b', 36), how: 'end' }]);
    expect(await as('admin').auditEntries(3)).toMatchObject([
      { caller: 'operator', action: 'end a session', paras: { cluster_id: 1, session: holder }, error: null },
      { caller: 'operator', error: { kind: 'bad_request' } },
      { caller: 'viewer', action: 'cancel a statement', error: { kind: 'forbidden' } },
    ]);
  });
});

describe('periods', () => {
  it.each([
    [{}, 60],
    [{ since: '15m' }, 15],
    [{ since: '2 hours ago', until: '30min' }, 90],
    [{ until: '2026-01-01 12:00' }, 60],
    [{ since: '2026-01-01 12:00+08:00', until: '2026-01-01T05:30:00Z' }, 90],
  ])('%j has %d minutes', async (period, minutes) => {
    const { since, until } = await as('viewer').statements(1, period);
    expect(Date.parse(until) - Date.parse(since)).toBe(minutes * 60_000);
  });

  it.each([
    [{ since: '15' }, /since is no duration such as 15m/],
    [{ since: '1h', until: '2h' }, /since must be before until/],
    [{ since: '2999-01-01 12:00' }, /before now.*it was read as UTC/],
    [{ limit: 0 }, /limit/],
    [{ search: 'a\u0000' }, /search/],
  ])('%j is refused', async (query, message) => {
    await expect(as('viewer').statements(1, query)).rejects.toThrow(message);
    expect(activity.asked).toEqual([]);
  });
});

describe('the command line', () => {
  async function kluster(who: keyof typeof tokens, words: string, columns?: number) {
    vi.stubEnv('KLUSTER_TOKEN', tokens[who]);
    const [stdout, stderr] = [new PassThrough({ encoding: 'utf8' }), new PassThrough({ encoding: 'utf8' })];
    const terminal = { stdout, stderr, interactive: columns !== undefined, columns: () => columns ?? 80 };
    const code = await run(['--home', home, '--url', server.url, ...words.split(' ')], terminal);
    return { code, out: String(stdout.read() ?? ''), notes: String(stderr.read() ?? '') };
  }

  it('lists statements, marks one that reads too much, and says what is missing', async () => {
    const { out, notes } = await kluster(
      'admin',
      'statements --cluster shop --since 15m --sort p99 --limit 1',
    );
    expect(out).toMatchInlineSnapshot(`
      "ID                TOTAL   SHARE  CALLS  P50     P99     ERRORS  ROWS  READ       TRIPS  STATEMENT
      7f3a9c01d2e4b658  12.5 s  82%    40     301 ms  1.52 s  2       40    ~8000000!  80     SELECT * FROM "订单" /* [2J */ WHERE card = $1
      "
    `);
    expect(notes).toMatch(
      /^The first 1 statements.*\n~ estimated.*\n! reads far more.*\nincomplete: compute node comp3/,
    );
    expect(activity.asked).toMatchObject([{ sort: 'p99' }]);
  });

  it('cuts statements to the width of a terminal, but not for a pipe', async () => {
    expect((await kluster('viewer', 'statements')).out).toContain('RETURNING balance');
    const { out } = await kluster('viewer', 'statements', 160);
    expect(out.split('\n')[2]).toMatch(/^.{158}…$/);
  });

  it('shows a statement with its plan, or says why not', async () => {
    expect((await kluster('operator', 'statements x')).out).toMatch(
      /Its plan:\n {2}Foreign Scan.*\n {4}Filter/,
    );
    expect((await kluster('viewer', 'statements x')).notes).toContain('need a token with the role operator');
  });

  it('draws the lock waits as a tree', async () => {
    expect((await kluster('operator', 'sessions')).out).toMatchInlineSnapshot(`
      "Lock waits:
      1-hq3k0c9x2b (comp1, app@shop, billing [31m, 10.0.0.7): idle in transaction, 30 s
      │  last statement: UPDATE orders SET card = '4111-1111' WHERE id = 1
      ├─ 2-hq3k0c9x2b (comp2, app@shop, billing [31m, 10.0.0.7): waits for row lock on public.orders in shard_1, 12 s
      │  │  UPDATE orders SET card = '4111-1111' WHERE id = 1
      │  └─ 3-hq3k0c9x2b (comp2, app@shop, billing [31m, 10.0.0.7): waits for row lock on public.orders in shard_1, 12 s
      │        UPDATE orders SET card = '4111-1111' WHERE id = 1
      └─ 4-hq3k0c9x2b (comp2, app@shop, billing [31m, 10.0.0.7): waits for advisory lock on 4111-1111, 12 s
            UPDATE orders SET card = '4111-1111' WHERE id = 1
      prepared transaction: in shard_1
      └─ 5-hq3k0c9x2b (comp2, app@shop, billing [31m, 10.0.0.7): waits for row lock on public.orders in shard_1, 12 s
            UPDATE orders SET card = '4111-1111' WHERE id = 1

      ID            NODE   DATABASE  ROLE  APPLICATION   CLIENT    STATE                    FOR   STATEMENT
      2-hq3k0c9x2b  comp2  shop      app   billing [31m  10.0.0.7  waits for row lock       12 s  UPDATE orders SET card = '4111-1111' WHERE id = 1
      3-hq3k0c9x2b  comp2  shop      app   billing [31m  10.0.0.7  waits for row lock       12 s  UPDATE orders SET card = '4111-1111' WHERE id = 1
      4-hq3k0c9x2b  comp2  shop      app   billing [31m  10.0.0.7  waits for advisory lock  12 s  UPDATE orders SET card = '4111-1111' WHERE id = 1
      5-hq3k0c9x2b  comp2  shop      app   billing [31m  10.0.0.7  waits for row lock       12 s  UPDATE orders SET card = '4111-1111' WHERE id = 1
      1-hq3k0c9x2b  comp1  shop      app   billing [31m  10.0.0.7  idle in transaction      30 s  UPDATE orders SET card = '4111-1111' WHERE id = 1

      Idle sessions: 1. --all lists them too.
      "
    `);
  });

  it.each([
    'statements',
    'statements x',
    'sessions --all',
    'statements --json',
    'sessions --json',
    'sessions end 1',
  ])('lets no control character of `%s` reach the terminal', async (words) => {
    const { out, notes } = await kluster('operator', words);
    expect((out + notes).replaceAll('\n', '')).toMatch(/^[^\p{Cc}\p{Bidi_Control}]{100,}$/u);
  });

  it('prints the reply unchanged with --json', async () => {
    const { out } = await kluster('operator', 'statements --json');
    expect(JSON.parse(out)).toMatchObject({ statements: (await as('operator').statements(1)).statements });
  });

  it('ends a session only by its whole id, and only in a cluster that is certain', async () => {
    expect(await kluster('operator', 'sessions end 1')).toMatchObject({
      code: 2,
      notes: expect.stringContaining(`now belongs to ${holder} (comp1, app@shop`) as string,
    });
    expect(await kluster('admin', `sessions end ${holder}`)).toMatchObject({
      code: 2,
      notes: expect.stringContaining('--cluster: shop, other') as string,
    });
    expect((await kluster('viewer', `sessions end ${holder}`)).code).toBe(4);
    expect(activity.asked).toEqual([]);
    expect((await kluster('admin', `sessions cancel ${holder} --cluster shop`)).code).toBe(0);
    expect(activity.asked).toMatchObject([{ session: 1, how: 'cancel' }]);
  });
});
