import { readTableName } from '../../../../base/changes/rows/row-events.ts';
import type { GtidEvent } from '../../../../base/core/binary-log/gtid-events.ts';
import { logEvents } from '../../../../base/core/binary-log/log-events.ts';
import { TransactionDecoder } from '../../../../base/core/binary-log/transaction-decoder.ts';
import { quoteIdentifier } from '../../../../base/engines/mysql/session/quote.ts';
import { copiesDatabase, oldTablesDatabase } from '../../../../base/engines/mysql/user-tables.ts';
import type { ShardWork } from '../../core/definitions-cut.ts';
import type { EventReader } from '../../vault/logs/read-events.ts';

const moveDatabases: readonly string[] = [copiesDatabase, oldTablesDatabase];

/** Finds DDL, and the rows that moves have copied, in the logs of a server. */
export class LoggedWork implements EventReader {
  /** Moves do not work with compressed logs. */
  readonly unpacks = false;
  readonly work: ShardWork[] = [];
  /** The last commit that was read. */
  end = 0;
  readonly #before: string | undefined;
  readonly #positions: readonly string[];
  #isCutOff = false;
  #position: string | undefined;

  /**
   * @param before GTID of the first transaction that is not restored
   * @param positions the position tables of the moves that matter
   */
  constructor(before: string | undefined, positions: readonly string[]) {
    this.#before = before;
    this.#positions = positions;
  }

  begin({ source, number }: GtidEvent, at: number): void {
    this.end = at;
    this.#isCutOff ||= `${source}:${String(number)}` === this.#before;
    this.#position = undefined;
  }

  read(type: number, body: Buffer): void {
    if (type === logEvents.tableMap && this.#positions.length > 0) this.#readTable(body);
    if (type !== logEvents.statement) return;
    const content = new TransactionDecoder().read(type, body, 0);
    if (content.kind !== 'statement') return;
    const { text, database } = content.statement;
    const isOfMove = moveDatabases.some((name) => name === database || text.includes(quoteIdentifier(name)));
    this.work.push({ at: this.end, isCutOff: this.#isCutOff, text, isOfMove });
  }

  /** A move changes its position before any rows. Without rows, it also does so after the switch. */
  #readTable(map: Buffer): void {
    const { database, table } = readTableName(map);
    const position = this.#position;
    this.#position = database === copiesDatabase && this.#positions.includes(table) ? table : undefined;
    if (position === undefined || this.#position !== undefined) return;
    // Only the last transaction of a series matters.
    if (this.work.at(-1)?.position === position) this.work.pop();
    this.work.push({ at: this.end, isCutOff: this.#isCutOff, text: '', position, isOfMove: true });
  }
}
