import Type from 'typebox';
import { sleep } from '../../../../base/core/timing.ts';
import { withAll, type Opener } from '../../../../base/core/worker-pool.ts';
import { withMysql } from '../../../../base/engines/mysql/session/connection.ts';
import { withLargePackets } from '../../../../base/engines/mysql/session/large-packets.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { freezeReads } from '../../../../base/engines/mysql/table-digest.ts';
import type { Size } from '../../../../base/changes/pipeline/copy.ts';
import { copyInRanges, prepareSession, type SessionPair } from '../../engines/mysql/copy-in-ranges.ts';
import { withPatientLocks } from '../../../../base/engines/mysql/patient-locks.ts';
import { restMs } from '../../../../base/changes/pipeline/pace.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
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
          const copied = { bytes: 0, rows: 0 };
          const limit = bytesPerSecond === null ? null : bytesPerSecond / pairs.length;
          const pass = async (doing: string): Promise<void> => {
            const written = async ({ rows, bytes, ms }: Size & { readonly ms: number }): Promise<void> => {
              copied.rows += rows;
              copied.bytes += bytes;
              report({ doing, done: copied.bytes, total: 0 });
              const pauseMs = restMs({ bytesPerSecond: limit, pieceBytes: bytes, pieceMs: ms, lag: 0 });
              if (pauseMs > 0) await sleep(pauseMs, signal);
            };
            const options = { guide, workers: pairs, own: { position, token }, written, signal };
            for (const table of tables) await copyInRanges(options, table);
          };
          // Most rows of large tables are copied from changing tables, because the server must keep all old versions of
          // rows as long as somebody reads the state of one moment.
          if (size === 'large') await pass('copying rows');
          const waiting = {
            signal,
            onDelay: () => report({ doing: 'waiting for transactions', done: copied.bytes, total: 0 }),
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
          await pass('copying the last changed rows');
          return { gtids, ...copied };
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
