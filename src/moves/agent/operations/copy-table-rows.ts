import Type from 'typebox';
import { sleep } from '../../../core/timing.ts';
import { withAll, WorkerPool, type Opener } from '../../../core/worker-pool.ts';
import { withMysql } from '../../../engines/mysql/session/connection.ts';
import { withLargePackets } from '../../../engines/mysql/session/large-packets.ts';
import { executedGtids } from '../../../engines/mysql/replication/gtid.ts';
import { freezeReads } from '../../../engines/mysql/table-digest.ts';
import { CopyInRanges, prepareSession, type SessionPair } from '../row-copy/copy-in-ranges.ts';
import { withPatientLocks } from '../row-copy/patient-locks.ts';
import { restMs } from '../../../agent/operations/copy-pace.ts';
import { defineOperation } from '../../../agent/operations/operation.ts';
import { addressesOf, ServerPair, Table, type Addresses } from './server-pair.ts';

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
    const addresses = addressesOf(context, request);
    return withAll(
      Array.from({ length: pairsAtOnce[size] }, () => pairOpener(addresses, signal)),
      async (pairs) =>
        withMysql(addresses.from, signal, async (guide) => {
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
          const gtids = await withMysql(addresses.from, signal, (locking) =>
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

const pairOpener =
  ({ from, to }: Addresses, signal: AbortSignal): Opener<SessionPair> =>
  (work) =>
    withMysql(from, signal, (source) =>
      withLargePackets(to, signal, async (target) => {
        await Promise.all([prepareSession(source), prepareSession(target)]);
        return work({ source, target });
      }),
    );
