import { GtidRuns } from '../../../../base/core/binary-log/gtid-runs.ts';
import type { GtidEvent } from '../../../../base/core/binary-log/gtid-events.ts';
import { hidden } from '../../../../base/core/user-values.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import { checksumBytesOf } from '../../../../base/core/binary-log/log-events.ts';
import { changesFor } from '../../../../base/changes/rows/row-changes.ts';
import { mayDefine } from '../../../../base/changes/rows/definitions.ts';
import type { ChangeTarget, Transaction } from '../../../../base/changes/pipeline/follow.ts';
import { renamingMark } from '../../../../base/engines/mysql/table-copies.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import { textOf } from '../../../../base/engines/sql.ts';
import { quoteIdentifier, quoteTable, quoteText } from '../../../../base/engines/mysql/session/quote.ts';
import type { TableName } from '../../../../base/engines/mysql/user-tables.ts';

/** Maximum size of a statement, unless a single row is larger. */
const statementBytes = 512 * 1024;
/** Size of the transactions that are committed together. */
const batchBytes = 4 * 1024 * 1024;
const batchTransactions = 1000;
/** In ms; a single row event can change thousands of rows without an index. */
const statementMs = 600_000;
/** ER_KEY_NOT_FOUND, ER_DUP_ENTRY. */
const misfits: ReadonlySet<number | undefined> = new Set([1032, 1062]);
/** ER_BAD_NULL_ERROR. */
const isNull = 1048;
/** Stands for the position of an open transaction that does not end yet. */
const unfinished = 'unfinished';

/**
 * Stores the position in the logs of another server up to which rows were applied. It is stored in the same
 * transaction as the rows.
 */
export async function storePosition(session: SqlSession, place: TableName, gtids: string): Promise<void> {
  // Normalized, because it is compared as text later.
  await replacePosition(session, place, GtidSet.parse(gtids).toString());
}

/** Creates the table if it is missing. */
export async function replacePosition(session: SqlSession, place: TableName, text: string): Promise<void> {
  const name = quoteTable(place);
  await session.query(`CREATE DATABASE IF NOT EXISTS ${quoteIdentifier(place.database)}`);
  await session.query(
    `CREATE TABLE IF NOT EXISTS ${name} (only_row TINYINT NOT NULL PRIMARY KEY, gtids LONGTEXT CHARACTER SET ascii NOT NULL)`,
  );
  await session.execute(`REPLACE INTO ${name} VALUES (1, ?)`, [text]);
}

export async function readPosition(session: SqlSession, place: TableName): Promise<GtidSet> {
  const [row] = await session.rows(`SELECT gtids FROM ${quoteTable(place)}`);
  return GtidSet.parse(row === undefined ? '' : textOf(row, 'gtids'));
}

/** A table of the source with the name of its copy. */
export type AppliedTable = TableName & { readonly to: TableName };

interface Copies {
  readonly tables: readonly AppliedTable[];
  /** Where the position is stored, and its value. */
  readonly place: TableName;
  readonly position: GtidSet;
}

/**
 * Applies row changes from the logs of another server. The first change of each transaction is that of the position, so
 * readers of this server's log recognize copied changes (`RowFilter`). Each change is applied exactly once, also after a
 * crash, because the position is committed together with the rows. If a change does not match the existing
 * rows, this is an error: rows were lost or duplicated before.
 */
export class RowApplier implements ChangeTarget<ChangedRows<AppliedTable>, readonly GtidEvent[]> {
  readonly #session: SqlSession;
  readonly #tables: readonly AppliedTable[];
  readonly #place: TableName;
  readonly #checksumBytes: number;
  #committed: GtidSet;
  /** The position as stored on the server. */
  #stored: string;
  /** The same, as the open transaction sees it. */
  #written: string;
  #runs = new GtidRuns();
  #statement: Buffer[] = [];
  #statementBytes = 0;
  #bytes = 0;
  #transactions = 0;
  #ended = 0;
  #isOpen = false;
  #isStored = true;

  private constructor(session: SqlSession, { tables, place, position }: Copies, format: Buffer) {
    this.#session = session;
    this.#checksumBytes = checksumBytesOf(format);
    this.#tables = tables;
    this.#place = place;
    this.#committed = position;
    this.#stored = position.toString();
    this.#written = this.#stored;
  }

  /**
   * @param session must accept several statements at once
   * @param format the first event of the other server's logs
   */
  static async open(session: SqlSession, copies: Copies, format: Buffer): Promise<RowApplier> {
    await session.query("SET SESSION sql_mode = CONCAT(@@sql_mode, ',STRICT_ALL_TABLES')");
    await session.query(`BINLOG '${format.toString('base64')}'`);
    // Earlier statements may have set gtid_next to UNDECIDED, for programs that set a GTID for each
    // transaction.
    await session.query("SET SESSION gtid_next = 'AUTOMATIC'");
    return new RowApplier(session, copies, format);
  }

  /** All changes up to this position are committed. */
  get position(): GtidSet {
    return this.#committed;
  }

  /** How many transactions of the log it has got. */
  get transactions(): number {
    return this.#ended;
  }

  /** @throws KlusterError moving_table_defined */
  async begin({ length, statements }: Transaction): Promise<void> {
    // Row events alone do not show schema changes.
    for (const statement of statements.filter(({ text }) => !text.includes(renamingMark))) {
      const defined = this.#tables.find((table) => mayDefine(statement, table));
      if (defined === undefined) continue;
      throw new KlusterError(
        'moving_table_defined',
        `${defined.database}.${defined.table} was changed by DDL: ${hidden}`,
        { userValues: [statement.text.slice(0, 200)] },
      );
    }
    // It was within the limit of a group for transactions, but may exceed it together with others.
    if (length >= batchBytes) await this.commit();
  }

  async change(changes: readonly ChangedRows<AppliedTable>[]): Promise<void> {
    for (const rows of changes) {
      const change = changesFor(rows.table.to, rows, this.#checksumBytes);
      if (this.#statementBytes > 0 && this.#statementBytes + change.length > statementBytes)
        await this.#send(unfinished);
      this.#statement.push(change);
      this.#statementBytes += change.length;
      this.#bytes += change.length;
    }
  }

  /** Commits when enough changes have been collected. */
  async end(gtids: readonly GtidEvent[]): Promise<void> {
    for (const gtid of gtids) this.#runs.add(gtid);
    this.#transactions += 1;
    this.#ended += gtids.length;
    if (this.#bytes >= batchBytes || this.#transactions >= batchTransactions) await this.commit();
  }

  async commit(mustStore = false): Promise<{ readonly isStored: boolean }> {
    const position = this.#committed.union(this.#runs.toSet());
    if (this.#bytes > 0 || mustStore) {
      await this.#send(position.toString());
      await this.#session.query('COMMIT', { timeoutMs: statementMs });
      this.#stored = this.#written;
      this.#isStored = true;
    } else if (this.#transactions > 0) this.#isStored = false;
    this.#isOpen = false;
    this.#committed = position;
    this.#runs = new GtidRuns();
    this.#bytes = 0;
    this.#transactions = 0;
    return { isStored: this.#isStored };
  }

  /**
   * Sends several statements at once, because applications may wait for the changes. BINLOG must be the last one: the
   * server's answer to it does not tell that another answer follows.
   * @param gtids the new position
   */
  async #send(gtids: string): Promise<void> {
    const rows = Buffer.concat(this.#statement).toString('base64');
    const statements = [
      ...(this.#isOpen ? [] : ['START TRANSACTION']),
      ...(this.#isOpen && gtids === this.#written ? [] : [this.#storing(gtids)]),
      ...(rows === '' ? [] : [`BINLOG '${rows}'`]),
    ];
    this.#statement = [];
    this.#statementBytes = 0;
    this.#isOpen = true;
    try {
      await this.#session.query(statements.join('; '), { timeoutMs: statementMs });
      this.#written = gtids;
    } catch (error) {
      if (error instanceof EngineSqlError && error.errno === isNull)
        throw new KlusterError('engine_sql', 'another process copies changes to the same tables');
      if (error instanceof EngineSqlError && misfits.has(error.errno)) await this.#requireOther(error);
      throw error;
    }
  }

  /**
   * If another process applies the same changes, for example on a machine that was thought to be dead, the
   * position has changed. Then this statement fails, because the column cannot be NULL, and nothing is committed. The other
   * process ends in the same way when this one is started again.
   */
  #storing(gtids: string): string {
    const isMine = `gtids = ${quoteText(this.#written)}`;
    return `UPDATE ${quoteTable(this.#place)} SET gtids = IF(${isMine}, ${quoteText(gtids)}, NULL)`;
  }

  /** The rows may not fit because somebody else makes the same changes. Otherwise trying again is useless. */
  async #requireOther(error: EngineSqlError): Promise<void> {
    await this.#session.query('ROLLBACK');
    const position = await readPosition(this.#session, this.#place);
    if (position.toString() === this.#stored)
      throw new KlusterError('moved_rows_differ', `a change does not fit: ${error.message}`, {
        cause: error,
      });
  }
}
