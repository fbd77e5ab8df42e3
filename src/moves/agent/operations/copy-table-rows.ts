import Type from 'typebox';
import { sleep } from '../../../core/timing.ts';
import { WorkerPool } from '../../../core/worker-pool.ts';
import { executedGtids } from '../../../engines/mysql/replication/gtid.ts';
import { freezeReads } from '../../../engines/mysql/table-digest.ts';
import type { SqlSession } from '../../../engines/sql.ts';
import { CopyInRanges, prepareSession, type SessionPair } from '../row-copy/copy-in-ranges.ts';
import { withPatientLocks } from '../row-copy/patient-locks.ts';
import { restMs } from '../../../agent/operations/copy-pace.ts';
import { defineOperation } from '../../../agent/operations/operation.ts';
import { openerOf, ServerPair, Table, type Opener } from './server-pair.ts';

/** Small tables need few connections, and opening more takes longer than it saves. */
const pairsAtOnce = { small: 2, large: 4 } as const;

/**
 * Copies the rows of tables to empty tables of another server, in small transactions. It can be ended and started again
 * at any time, also on another machine: rows that are there already are only compared.
 */
export const copyTableRowsOperation = defineOperation({
  name: 'copy-table-rows',
  request: Type.Object({
    ...ServerPair.properties,
    /** Identify this copy (`CopyToken`). */
    position: Table,
    token: Type.String(),
    size: Type.Union([Type.Literal('small'), Type.Literal('large')]),
    /** Null: no limit. */
    bytesPerSecond: Type.Union([Type.Integer({ minimum: 1 }), Type.Null()]),
  }),
  subject: ({ to, tables }) =>
    `rows of ${to.hostaddr}:${String(to.port)} ${tables.map((one) => one.to.table).join(' ')}`,
  async run(context, request) {
    const { signal, report } = context;
    const { tables, position, token, size, bytesPerSecond } = request;
    const open = openerOf(context, request);
    return withPairs(open, pairsAtOnce[size], async (pairs) =>
      open('from', async (guide) => {
        await prepareSession(guide);
        const copy = new CopyInRanges({
          guide,
          workers: new WorkerPool(pairs),
          own: { position, token },
          signal,
          async rest({ bytes: pieceBytes, ms: pieceMs }) {
            const limit = bytesPerSecond === null ? null : bytesPerSecond / pairs.length;
            const pauseMs = restMs({ bytesPerSecond: limit, pieceBytes, pieceMs, lag: 0 });
            if (pauseMs > 0) await sleep(pauseMs, signal);
          },
          report: (doing, bytes) => report({ doing, done: bytes, total: 0 }),
        });
        // Most rows of large tables are copied from changing tables, because the server must keep all old versions of
        // rows as long as somebody reads the state of one moment.
        if (size === 'large') for (const table of tables) await copy.copy('copying rows', table);
        const waiting = {
          signal,
          onDelay: () => report({ doing: 'waiting for transactions', done: copy.bytes, total: 0 }),
        };
        const gtids = await open('from', (locking) =>
          withPatientLocks(
            locking,
            tables.map(({ from }) => from),
            waiting,
            async () => {
              for (const reader of [guide, ...pairs.map(({ source }) => source)]) await freezeReads(reader);
              return executedGtids(locking);
            },
          ),
        );
        for (const table of tables) await copy.copy('copying the last changed rows', table);
        return { gtids, bytes: copy.bytes, rows: copy.rows };
      }),
    );
  },
});

function withPairs<T>(
  open: Opener,
  count: number,
  work: (pairs: readonly SessionPair[]) => Promise<T>,
): Promise<T> {
  const add = (pairs: readonly SessionPair[]): Promise<T> =>
    pairs.length === count
      ? work(pairs)
      : open('from', (source) =>
          open('to', async (target) => {
            await Promise.all([source, target].map((session: SqlSession) => prepareSession(session)));
            return add([...pairs, { source, target }]);
          }),
        );
  return add([]);
}
