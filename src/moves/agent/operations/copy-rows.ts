import Type, { type Static } from 'typebox';
import { errorText } from '../../../core/errors/kluster-error.ts';
import { withAll, type Opener } from '../../../core/worker-pool.ts';
import type { Json } from '../../../core/json.ts';
import { unseal } from '../../../trust/core/seal.ts';
import { sleep } from '../../../core/timing.ts';
import { EngineSqlError } from '../../../engines/sql-error.ts';
import type { SqlAddress, SqlSession } from '../../../engines/sql.ts';
import { parseBody } from '../../../agent/bodies.ts';
import { CopyNotes } from '../../core/copy-notes.ts';
import { PartAdded, TableCopy } from '../repartition/table-copy.ts';
import { withTextSession } from '../../../engines/postgres/text-session.ts';
import { defineOperation } from '../../../agent/operations/operation.ts';

/** A cluster with its compute nodes. If one does not answer, the next one is used. */
const Cluster = Type.Object({
  comps: Type.Array(Type.Object({ hostaddr: Type.String(), port: Type.Integer() }), { minItems: 1 }),
  database: Type.String(),
});

const Account = Type.Object({ user: Type.String(), password: Type.String() });
/** Superusers of the compute nodes, and the account that reads the binary logs of the source. */
const Accounts = Type.Object({ from: Account, to: Account, log: Account });

const Table = Type.Object({ schema: Type.String(), name: Type.String() });

const writersAtOnce = 4;
const againMs = 1000;
/** In ms; maximum time without progress. A failover takes seconds. */
const patienceMs = 900_000;

/**
 * Classes of SQLSTATEs that a retry cannot solve: errors in data, constraints, names, permissions, or missing
 * features.
 */
const lasting = /^(?:0A|22|23|42)/;

/** Copies rows to existing tables while both are in use, then applies later changes and compares the rows. */
export const copyRowsOperation = defineOperation({
  name: 'copy-rows',
  request: Type.Object({
    /** A storage node of this machine. Only agents of earlier versions need it. */
    instanceId: Type.String(),
    from: Cluster,
    to: Cluster,
    sealedAccounts: Type.String({ maxLength: 10_000, pattern: '^[\\w-]+$' }),
    tables: Type.Array(Type.Object({ from: Table, to: Table }), { minItems: 1 }),
    /**
     * Null: copy, and end when few changes remain. Otherwise: apply changes up to these GTID sets (by shard),
     * continuing from `notes`.
     */
    until: Type.Union([Type.Record(Type.String(), Type.String()), Type.Null()]),
    /** Whether the source is closed for writes; then the number of rows must be equal. */
    isClosed: Type.Boolean(),
    notes: Type.Union([CopyNotes, Type.Null()]),
  }),
  subject: ({ to, tables }) => `rows of ${to.database} ${tables.map((one) => one.to.name).join(' ')}`,
  async run({ signal, secret, report, notes: kept, keep }, request): Promise<Json> {
    const accounts = parseBody(
      Accounts,
      JSON.parse(unseal(secret, 'operation-passwords', request.sealedAccounts)),
    );
    let notes = kept === null ? request.notes : parseBody(CopyNotes, kept);
    let patientUntil = performance.now() + patienceMs;
    const attempt = async (source: SqlSession, writers: readonly SqlSession[]): Promise<CopyNotes> => {
      const copy = await TableCopy.open({
        source,
        writers,
        tables: request.tables,
        logAccount: accounts.log,
        until: request.until,
        notes,
        signal,
        async keep(now) {
          notes = now;
          patientUntil = performance.now() + patienceMs;
          await keep(now);
        },
        report(doing, rows, lagMs) {
          report({ doing, done: rows, total: 0, facts: { lagMs } });
        },
      });
      if (request.until === null) await copy.copy();
      else await copy.finish();
      if (request.isClosed) await copy.close();
      return copy.notes;
    };
    for (let number = 0; ; number += 1) {
      try {
        return await withTextSession(addressOf(request.from, accounts.from, number), signal, (source) =>
          withAll(writersAt(addressOf(request.to, accounts.to, number), signal), (writers) =>
            attempt(source, writers),
          ),
        );
      } catch (error) {
        signal.throwIfAborted();
        if (!mayPass(error) || performance.now() > patientUntil) throw error;
        report({ doing: 'waiting', done: notes?.rows ?? 0, total: 0, facts: { error: errorText(error) } });
      }
      await sleep(againMs, signal);
    }
  },
});

function addressOf(
  { comps, database }: Static<typeof Cluster>,
  account: Static<typeof Account>,
  attempt: number,
): SqlAddress {
  const comp = comps[attempt % comps.length];
  if (comp === undefined) throw new TypeError('a cluster without compute nodes');
  return { ...comp, ...account, database };
}

function mayPass(error: unknown): boolean {
  if (error instanceof PartAdded) return true;
  return error instanceof EngineSqlError && (error.sqlState === undefined || !lasting.test(error.sqlState));
}

const writersAt = (address: SqlAddress, signal: AbortSignal): readonly Opener<SqlSession>[] =>
  Array.from(
    { length: writersAtOnce },
    (): Opener<SqlSession> => (work) =>
      withTextSession(address, signal, async (session) => {
        await prepareWriter(session);
        return work(session);
      }),
  );

/** Disables triggers and foreign key checks, because rows arrive unchanged and in any order. */
async function prepareWriter(session: SqlSession): Promise<void> {
  await session.query('SET session_replication_role = replica');
  await session.query(
    "SELECT kluster.execute_on_shard(id, 'SET SESSION foreign_key_checks = 0') FROM kluster.shards()",
  );
}
