import { eventHeader, logEvents } from '../../../../base/core/binary-log/log-events.ts';
import { TransactionDecoder } from '../../../../base/core/binary-log/transaction-decoder.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { endOfStatement, rowFlagsAt } from '../../../../base/changes/rows/row-changes.ts';
import { readTableName, tableNumber } from '../../../../base/changes/rows/row-events.ts';
import type { ShardTransaction } from './items.ts';
import { readLoggedDefinition } from './logged-definition.ts';

export interface TransactionSink {
  /** Events without checksums. Any row of such pieces is the argument of a BINLOG statement. */
  rows(piece: Buffer): void;
  /** The event of a DDL statement. */
  statement(event: Buffer): void;
}

const pieceBytes = 256 * 1024;
/** In base64 it must fit into a string of Node.js. */
const largestPiece = 380 * 1000 ** 2;
const serverAt = 5;
/** No node has this id. A replica of the standby would skip events with its own one. */
const noServer = 0xff_ff_ff_ff;

/** The accounts of the two clusters differ, and the rest concerns only one server. */
const ofOneSide =
  /^\s*(?:(?:CREATE|ALTER|DROP|RENAME)\s+(?:USER|ROLE|SERVER|INSTANCE)|GRANT|REVOKE|SET\s+(?:PASSWORD|DEFAULT\s+ROLE)|FLUSH)\b/i;
const ofFiles = /\bIMPORT\s+(?:PARTITION\s[^'"]*\s)?TABLESPACE\s*$/i;
/** How the log shows CREATE TABLE … SELECT. Its rows follow. */
export const withRows = ' START TRANSACTION';

export const cannotFollow = (why: string): KlusterError => new KlusterError('standby_shard_lost', why);

/** Turns the events of one transaction, after its GTID, into what the standby needs of it. */
export class TransactionReader {
  readonly #sink: TransactionSink;
  readonly #ownDatabases: ReadonlySet<string>;
  /** The descriptions of the tables of the present statement. */
  readonly #maps = new Map<number, Buffer>();
  #rows: Buffer[] = [];
  #bytes = 0;
  #pieces = 0;
  readonly #decoder = new TransactionDecoder();
  #defines = false;

  /** @param ownDatabases each cluster has its own data in them */
  constructor(sink: TransactionSink, ownDatabases: ReadonlySet<string>) {
    this.#sink = sink;
    this.#ownDatabases = ownDatabases;
  }

  get found(): Pick<ShardTransaction, 'branch' | 'defines' | 'undone'> {
    const { branch, undone } = this.#decoder;
    return { branch, defines: this.#defines, undone };
  }

  /**
   * @param event with its header, without checksum
   * @throws KlusterError standby_shard_lost, RangeError
   */
  read(event: Buffer): void {
    const type = event.readUInt8(eventHeader.typeAt);
    const body = event.subarray(eventHeader.bytes);
    // A savepoint lies between two pieces.
    if (type === logEvents.statement) this.endPiece();
    const content = this.#decoder.read(type, body, this.#pieces);
    if (content.kind === 'gap') throw cannotFollow('its server could not write a change to the binary log');
    if (content.kind === 'rows') this.#readRows(event, body);
    else if (content.kind === 'statement') this.#readDefinition(event, content.statement.text);
    else if (content.kind === 'table' && !this.#ownDatabases.has(readTableName(body).database))
      this.#maps.set(tableNumber(body), event);
  }

  #readRows(event: Buffer, body: Buffer): void {
    if (this.#maps.has(tableNumber(body))) {
      this.#rows.push(event);
      this.#bytes += event.length;
    }
    const isLast = (event.readUInt16LE(rowFlagsAt) & endOfStatement) !== 0;
    if (isLast || this.#bytes >= pieceBytes) this.endPiece();
    if (isLast) this.#maps.clear();
  }

  /** Passes on the rows that it has collected. */
  endPiece(): void {
    const last = this.#rows.at(-1);
    if (last === undefined) return;
    if (this.#bytes > largestPiece) throw cannotFollow('a change of one row has more than 380 MB');
    const events = [...this.#maps.values(), ...this.#rows];
    const piece = Buffer.concat(events);
    let at = 0;
    for (const { length } of events) {
      piece.writeUInt32LE(noServer, at + serverAt);
      piece.writeUInt32LE(length, at + eventHeader.lengthAt);
      at += length;
    }
    piece.writeUInt16LE(last.readUInt16LE(rowFlagsAt) | endOfStatement, at - last.length + rowFlagsAt);
    this.#sink.rows(piece);
    this.#pieces += 1;
    this.#rows = [];
    this.#bytes = 0;
  }

  #readDefinition(event: Buffer, text: string): void {
    const { databases } = readLoggedDefinition(event);
    const isOwn = (database: string): boolean => this.#ownDatabases.has(database);
    if (ofOneSide.test(text) || (databases !== null && databases.length > 0 && databases.every(isOwn)))
      return;
    if (ofFiles.test(text)) throw cannotFollow('a table was imported as a file, so its rows are in no log');
    if (this.#defines || this.#pieces > 0 || (this.#decoder.hasBegun && !text.endsWith(withRows)))
      throw cannotFollow('its binary log has a change as a statement: binlog_format must be ROW');
    this.#defines = true;
    this.#sink.statement(event);
  }
}
