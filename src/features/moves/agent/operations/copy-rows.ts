import Type, { type Static } from 'typebox';
import { withAll, type Opener } from '../../../../base/core/worker-pool.ts';
import type { Json } from '../../../../base/core/json.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import type { SqlAddress, SqlSession } from '../../../../base/engines/sql.ts';
import { parseBody } from '../../../../agent/bodies.ts';
import { RepartitionNotes } from '../repartition/repartition-notes.ts';
import { TableCopy } from '../repartition/table-copy.ts';
import { withTextSession } from '../../../../base/engines/postgres/text-session.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { Account, persevering } from './persevering.ts';

/** A cluster with its compute nodes. If one does not answer, the next one is used. */
const Cluster = Type.Object({
  comps: Type.Array(Type.Object({ hostaddr: Type.String(), port: Type.Integer() }), { minItems: 1 }),
  database: Type.String(),
});

/** Superusers of the compute nodes, and the account that reads the binary logs of the source. */
const Accounts = Type.Object({ from: Account, to: Account, log: Account });

const Table = Type.Object({ schema: Type.String(), name: Type.String() });

const writersAtOnce = 4;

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
    /** Whether the source is closed for writes. Only agents of earlier versions need it. */
    isClosed: Type.Boolean(),
    notes: Type.Union([RepartitionNotes, Type.Null()]),
  }),
  subject: ({ to, tables }) => `rows of ${to.database} ${tables.map((one) => one.to.name).join(' ')}`,
  run(context, request): Promise<Json> {
    const { signal, secret, report } = context;
    const accounts = parseBody(
      Accounts,
      JSON.parse(unseal(secret, 'operation-passwords', request.sealedAccounts)),
    );
    const first = context.notes === null ? request.notes : parseBody(RepartitionNotes, context.notes);
    return persevering(context, first, (notes, keep, number) =>
      withTextSession(addressOf(request.from, accounts.from, number), signal, (source) =>
        withAll(writersAt(addressOf(request.to, accounts.to, number), signal), async (writers) => {
          const copy = await TableCopy.open({
            source,
            writers,
            tables: request.tables,
            logAccount: accounts.log,
            until: request.until,
            notes,
            signal,
            keep,
            report(doing, rows, lagMs) {
              report({ doing, done: rows, total: 0, facts: { lagMs } });
            },
          });
          if (request.until === null) await copy.copy();
          else await copy.finish();
          return copy.notes;
        }),
      ),
    );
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
  // For compute nodes before extension 1.9.
  await session.query(
    "SELECT kluster.execute_on_shard(id, 'SET SESSION foreign_key_checks = 0') FROM kluster.shards()",
  );
}
