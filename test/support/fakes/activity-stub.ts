import type { ActorJson, LockWaitJson, StatementJson } from '../../../src/base/core/api/activity-json.ts';
import type { ClusterActivity } from '../../../src/features/activity/queries/cluster-activity.ts';

/** In every text that can contain values. */
export const privateValue = '4111-1111';

const at = '2026-12-29T12:00:30Z';

const scan: StatementJson = {
  id: '7f3a9c01d2e4b658',
  database: 'shop',
  role: 'app',
  query: 'SELECT *\n\tFROM "订单" /* \u001B[2J\u009B\u202E */ WHERE card = $1',
  calls: 40,
  errors: 2,
  total_ms: 12_480,
  share: 0.82,
  p50_ms: 301.4,
  p99_ms: 1520,
  max_ms: 1733,
  rows: 40,
  shard_rows_read: 8_000_000,
  shard_rows_estimated: true,
  round_trips: 80,
  reads_too_much: true,
  compute_nodes: ['comp1', 'comp2'],
  last_error: `invalid input syntax for type integer: "${privateValue}"`,
};

const lookup: StatementJson = {
  ...scan,
  id: '0b1c22d3e4f50617',
  query:
    'UPDATE accounts SET balance = balance + $1, changed_at = now(), changed_by = current_user WHERE id = $2 AND currency = $3 RETURNING balance',
  calls: 6521,
  errors: 0,
  total_ms: 2740,
  share: 0.18,
  p50_ms: 0.42,
  p99_ms: 2.1,
  rows: 6521,
  shard_rows_read: 6521,
  round_trips: 6521,
  reads_too_much: false,
  last_error: null,
};

const nobody: ActorJson = {
  id: null,
  session: null,
  compute_node: null,
  pid: null,
  database: null,
  role: null,
  application: null,
  client: null,
  state: null,
  backend_start: null,
  transaction_start: null,
  query_start: null,
  query: null,
  waits_for: null,
  wait_place: null,
  wait_object: null,
  wait_start: null,
  blocked_by: [],
};

const session = (number: number, more: Partial<ActorJson> = {}) => ({
  ...nobody,
  compute_node: 'comp1',
  pid: number,
  database: 'shop',
  role: 'app',
  application: 'billing\u001B[31m',
  client: '10.0.0.7',
  state: 'idle in transaction',
  backend_start: '2026-12-29T11:00:00.000001Z',
  transaction_start: '2026-12-29T12:00:00Z',
  query: `UPDATE orders SET card = '${privateValue}'\u0007 WHERE id = 1`,
  ...more,
  id: `${String(number)}-hq3k0c9x2b`,
  session: number,
});

const waiting = (number: number, holder: number) =>
  session(number, {
    compute_node: 'comp2',
    state: 'active',
    waits_for: 'row lock',
    wait_place: 'shard_1',
    wait_object: 'public.orders',
    wait_start: '2026-12-29T12:00:18Z',
    blocked_by: [holder],
  });

const line = (depth: number, actor: ActorJson): LockWaitJson => ({
  ...actor,
  depth,
  kind: 'session',
  detail: null,
});

const [holder, first, second, third, fourth] = [
  session(1),
  waiting(2, 1),
  waiting(3, 2),
  { ...waiting(4, 1), waits_for: 'advisory lock', wait_object: privateValue, wait_place: null },
  waiting(5, 0),
];
const idle = session(6, {
  state: 'idle',
  transaction_start: null,
  query: "ALTER ROLE app PASSWORD 'hunter2'",
});
const missing = ['compute node comp3 does not answer'];

/** A cluster with a slow statement and a tree of lock waits. `asked` has the arguments of each call. */
export function activityStub(): ClusterActivity & { readonly asked: unknown[] } {
  const asked: unknown[] = [];
  return {
    asked,
    async statements(_cluster, selection) {
      asked.push(selection);
      return { found: [scan, lookup].slice(0, selection.limit), missing };
    },
    async statement() {
      const plan = {
        plan: `Foreign Scan on orders  (cost=0.00..4120.00 rows=1 width=64)\n  Filter: (card = '${privateValue}')`,
        example: `SELECT * FROM "订单" WHERE card = '${privateValue}'`,
        duration_ms: 1733,
        captured_at: at,
        compute_node: 'comp2',
      };
      return { found: { statement: scan, plan }, missing: [] };
    },
    async sessions() {
      const prepared = { ...line(0, nobody), kind: 'prepared transaction', detail: 'in shard_1' };
      const tree = [
        line(0, holder),
        line(1, first),
        line(2, second),
        line(1, third),
        prepared,
        line(1, fourth),
      ];
      return {
        found: { at, sessions: [first, second, third, fourth, holder, idle], lock_waits: tree },
        missing,
      };
    },
    signal: async (_cluster, signal) => void asked.push(signal),
  };
}
