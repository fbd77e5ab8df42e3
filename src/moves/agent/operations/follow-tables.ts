import Type, { type Static } from 'typebox';
import type { BranchStep, LoggedStatement } from '../../../core/binary-log/branch-steps.ts';
import { mayDefine } from '../../../core/binary-log/definitions.ts';
import { RowChanges, type FollowedTable } from '../../../core/binary-log/row-changes.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { GtidSet } from '../../../core/gtid-set.ts';
import { sleep } from '../../../core/timing.ts';
import { renamingMark } from '../../../engines/mysql/table-copies.ts';
import { RowApplier } from '../../engines/mysql/row-applier.ts';
import { textOf, type SqlSession } from '../../../engines/sql.ts';
import { LogTail, type LogPlace, type TailedTransaction } from '../../../backups/vault/logs/log-tail.ts';
import { copiesOf } from '../../../agent/operations/copies.ts';
import { logPlacesOf } from './log-places.ts';
import { defineOperation, type OperationContext } from '../../../agent/operations/operation.ts';
import { openerOf, ServerPair, Table } from './server-pair.ts';

const Request = Type.Object({
  ...ServerPair.properties,
  /** Table on the target server that stores the replicated position. */
  position: Table,
  /**
   * The position table, on the source server, of a replication in the other direction. Its changes are not copied back.
   */
  copiedBy: Type.Optional(Table),
  /** GTID set at which the replication ends, without any later changes; null: it runs until it is deleted. */
  until: Type.Union([Type.String(), Type.Null()]),
  /** In ms; interval between checks for new changes. */
  idleMs: Type.Integer({ minimum: 1 }),
});
type Request = Static<typeof Request>;

const executedMs = 2;
/**
 * In ms; how often the position is stored while the tables do not change. Otherwise the source could delete
 * its logs after the stored position.
 */
const storeMs = 60_000;
const pieceBytes = 16 * 1024 * 1024;
/** In ms; a new primary of a group may still be applying transactions of the former one. */
const backlogMs = 60_000;
const backlogPollMs = 100;

/**
 * Replicates the changes of tables to tables on another server, in order, each transaction once. Only
 * committed transactions are replicated, so a failover of the source cannot undo any of them.
 */
export const followTablesOperation = defineOperation({
  name: 'follow-tables',
  request: Request,
  subject: ({ to, position }) =>
    `${position.database}.${position.table} of ${to.hostaddr}:${String(to.port)}`,
  async run(context, request) {
    const { instances } = context;
    const { logs } = copiesOf(instances, request.instanceId);
    const open = openerOf(context, request);
    return open('from', (source) =>
      open(
        'to',
        async (target) => {
          const format = await new LogTail(logs, await executedOf(source)).format();
          const applier = await RowApplier.begin(target, request.position, format);
          const places = logPlacesOf(instances);
          const tail = new LogTail(logs, applier.position, places.get(request.instanceId));
          return new Follower({ context, request, source, applier, tail, places }).run();
        },
        { severalStatements: true },
      ),
    );
  },
});

interface Parts {
  readonly context: OperationContext;
  readonly request: Request;
  readonly source: SqlSession;
  readonly applier: RowApplier;
  readonly tail: LogTail;
  /** By instance. */
  readonly places: Map<string, LogPlace>;
}

async function executedOf(session: SqlSession): Promise<GtidSet> {
  const [row] = await session.query('SELECT @@GLOBAL.gtid_executed AS gtids');
  return GtidSet.parse(row === undefined ? '' : textOf(row, 'gtids'));
}

/** A prepared branch of a transaction over several shards. Its changes are applied when it is committed. */
interface Prepared {
  readonly transaction: TailedTransaction;
  readonly changes: readonly Buffer[];
}

class Follower {
  readonly #parts: Parts;
  readonly #tables: readonly FollowedTable[];
  readonly #prepared = new Map<string, Prepared>();
  readonly #until: GtidSet | null;
  #executed = GtidSet.empty;
  #transactions = 0;
  /** At first the position is stored as soon as everything was read, so that the next operation reads little. */
  #storedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: Parts) {
    const { tables, until } = parts.request;
    this.#parts = parts;
    this.#tables = tables;
    this.#until = until === null ? null : GtidSet.parse(until);
  }

  async run(): Promise<{ gtids: string }> {
    const { context, tail } = this.#parts;
    const { idleMs } = this.#parts.request;
    await this.#awaitBacklog();
    for (;;) {
      context.signal.throwIfAborted();
      const transactions = await tail.next();
      const [oldest] = transactions;
      if (oldest !== undefined) this.#report(Math.max(0, Date.now() - oldest.committedAt / 1000));
      for (const transaction of transactions) {
        if (this.#until !== null && !this.#until.has(transaction.source, transaction.number))
          return this.#end();
        await this.#awaitCommit(transaction);
        await this.#repeat(transaction);
      }
      if (transactions.length > 0 && !tail.isAtEnd) continue;
      // At once, because applications may wait for it, and the log may grow without end.
      await this.#rest();
      if (this.#until !== null && this.#seen().contains(this.#until)) return this.#end();
      if (transactions.length === 0) await sleep(idleMs, context.signal);
    }
  }

  /** Waits until the source has all transactions that were copied before a failover. */
  async #awaitBacklog(): Promise<void> {
    const { context, applier, source } = this.#parts;
    const deadline = performance.now() + backlogMs;
    for (;;) {
      this.#executed = await executedOf(source);
      if (this.#executed.contains(applier.position)) return;
      if (performance.now() > deadline)
        throw new KlusterError(
          'move_interrupted',
          'the shard has lost transactions that were copied already',
        );
      await sleep(backlogPollMs, context.signal);
    }
  }

  async #end(): Promise<{ gtids: string }> {
    const { applier } = this.#parts;
    await applier.commit(true);
    return { gtids: applier.position.toString() };
  }

  /** All transactions that were read, including prepared ones. */
  #seen(): GtidSet {
    const waiting = [...this.#prepared.values()].map(({ transaction }) => gtidText(transaction));
    return this.#parts.applier.position.union(GtidSet.parse(waiting.join(',')));
  }

  /** Called when all changes that exist now are applied. */
  async #rest(): Promise<void> {
    const { applier, tail, places, request } = this.#parts;
    const isOld = performance.now() - this.#storedAt > storeMs;
    await applier.commit(isOld);
    if (isOld) this.#storedAt = performance.now();
    const place = applier.isStored && this.#prepared.size === 0 ? tail.place(applier.position) : null;
    if (place !== null) places.set(request.instanceId, place);
    this.#report(0);
  }

  /**
   * Waits until the transaction is committed. The log also has transactions that wait for acknowledgements,
   * and a failover could undo these.
   */
  async #awaitCommit({ source, number }: TailedTransaction): Promise<void> {
    const { context, source: session, applier } = this.#parts;
    while (!this.#executed.has(source, number)) {
      this.#executed = await executedOf(session);
      if (this.#executed.has(source, number)) return;
      await applier.commit();
      this.#report(0);
      await sleep(executedMs, context.signal);
    }
  }

  async #repeat(transaction: TailedTransaction): Promise<void> {
    const { applier } = this.#parts;
    const { branch } = transaction;
    this.#transactions += 1;
    if (branch?.step === 'prepare') return this.#prepare(transaction, branch);
    const prepared = branch === null ? undefined : this.#prepared.get(branch.name);
    if (branch !== null) this.#prepared.delete(branch.name);
    await applier.expect((prepared?.transaction ?? transaction).length);
    if (prepared === undefined) {
      await this.#changes(transaction, (changes) => applier.add(changes));
      return applier.finish([transaction]);
    }
    if (branch?.step === 'commit') await applier.add(prepared.changes);
    return applier.finish([prepared.transaction, transaction]);
  }

  async #prepare(transaction: TailedTransaction, { name }: BranchStep): Promise<void> {
    const changes: Buffer[] = [];
    await this.#changes(transaction, (found) => {
      changes.push(...found);
      return Promise.resolve();
    });
    if (changes.length === 0) return this.#parts.applier.finish([transaction]);
    this.#prepared.set(name, { transaction, changes });
  }

  async #changes(
    { length, bytes, checksumBytes }: TailedTransaction,
    take: (changes: readonly Buffer[]) => Promise<void>,
  ): Promise<void> {
    const rows = new RowChanges(this.#tables, checksumBytes, this.#parts.request.copiedBy);
    let wanted = pieceBytes;
    for (let at = 0; at < length;) {
      const { changes, statements, bytesRead } = rows.read(await bytes(at, Math.min(wanted, length - at)));
      for (const statement of statements) this.#check(statement);
      await take(changes);
      at += bytesRead;
      // The event is larger than the buffer.
      wanted = bytesRead === 0 ? wanted * 2 : pieceBytes;
    }
  }

  /** Finds schema changes of the tables, because row events alone do not show them. */
  #check(statement: LoggedStatement): void {
    if (statement.text.includes(renamingMark)) return;
    const defined = this.#tables.find(({ from }) => mayDefine(statement, from));
    if (defined === undefined) return;
    const { database, table } = defined.from;
    throw new KlusterError(
      'moving_table_defined',
      `${database}.${table} was changed by DDL: ${statement.text.slice(0, 200)}`,
    );
  }

  #report(lagMs: number): void {
    const { context, applier } = this.#parts;
    const facts = { gtids: applier.position.toString(), lagMs, transactions: this.#transactions };
    context.report({ doing: 'following', done: 0, total: 0, facts });
  }
}

const gtidText = ({ source, number }: TailedTransaction): string => `${source}:${String(number)}`;
