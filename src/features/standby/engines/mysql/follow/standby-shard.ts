import { createHash } from 'node:crypto';
import { uuidText } from '../../../../../base/core/binary-log/gtid-events.ts';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { followerCompId, parseBranchName } from '../../../../../base/core/global-transaction.ts';
import { GtidSet } from '../../../../../base/core/gtid-set.ts';
import { colonAddress } from '../../../../../base/core/model.ts';
import { executedGtids } from '../../../../../base/engines/mysql/replication/gtid.ts';
import { isSuperReadOnly } from '../../../../../base/engines/mysql/replication/read-only.ts';
import { endBranch, preparedBranches } from '../../../../../base/engines/mysql/replication/xa.ts';
import {
  closeMysql,
  MysqlSession,
  openMysql,
  type MysqlLink,
} from '../../../../../base/engines/mysql/session/connection.ts';
import { openWithLargePackets } from '../../../../../base/engines/mysql/session/large-packets.ts';
import { quoteOption } from '../../../../../base/engines/mysql/session/quote.ts';
import type { SqlAddress, SqlSession } from '../../../../../base/engines/sql.ts';
import { trustingDefinitions } from '../../../../../base/engines/mysql/write-fence.ts';
import type { LoggedDefinition } from '../../../core/follow/logged-definition.ts';
import {
  definitionLock,
  endFollowerSessions,
  rowsLock,
  takeLock,
} from '../../../../../base/engines/mysql/replication/follower-locks.ts';
import { claimPosition, readPosition, updatePosition, type Position } from '../position.ts';
import { withoutBlockers, type BlockedServer } from './blockers.ts';
import { replayDefinition } from './replay-definition.ts';

export type ShardPlace = BlockedServer & Pick<Position, 'start' | 'turn'>;

/** In ms; a single row event can change thousands of rows without an index, and a commit waits for replicas. */
const statementTimeoutMs = 3_600_000;
const statementBytes = 512 * 1024;

/** The primary of a shard of the standby, as its follower changes it. */
export class StandbyShard {
  readonly #place: ShardPlace;
  readonly #link: MysqlLink;
  readonly session: SqlSession;
  /** DDL needs the settings of its own session. */
  #definitionLink: MysqlLink | null = null;
  #position: Position;
  #format = '';
  #rows: Buffer[] = [];
  #bytes = 0;

  private constructor(place: ShardPlace, link: MysqlLink, session: SqlSession, position: Position) {
    this.#place = place;
    this.#link = link;
    this.session = session;
    this.#position = position;
  }

  /**
   * Ends the sessions of earlier followers.
   * @throws KlusterError standby_follower_replaced
   */
  static async open(place: ShardPlace): Promise<StandbyShard> {
    const { address, signal } = place;
    const link = await openWithLargePackets(address, signal);
    try {
      const session = new MysqlSession({ ...address, statementTimeoutMs }, signal, link);
      const position = await readPosition(session);
      if (position?.start !== place.start || position.turn > place.turn) throw replaced(address);
      await endFollowerSessions(session);
      await takeLock(session, rowsLock);
      await session.query(
        "SET SESSION innodb_lock_wait_timeout = 3600, transaction_isolation = 'READ-COMMITTED', binlog_transaction_compression = OFF",
      );
      return new StandbyShard(place, link, session, position);
    } catch (error) {
      link.cut();
      throw error;
    }
  }

  /** As it is committed. */
  get position(): Position {
    return this.#position;
  }

  /** The branches that followers have left prepared. */
  async leftBranches(): Promise<readonly string[]> {
    const names = await preparedBranches(this.session);
    return names.filter((name) => parseBranchName(name)?.compId === followerCompId);
  }

  /** A server that is no primary any more would still do it, and then differ from its shard. */
  async endBranch(name: string, decision: 'commit' | 'abort'): Promise<void> {
    if (await isSuperReadOnly(this.session))
      throw new KlusterError('engine_sql', `${colonAddress(this.#place.address)} is read-only`);
    await endBranch(this.session, name, decision);
  }

  /** Call it when no shard has a branch of an earlier follower. */
  async claim(): Promise<void> {
    const position = await claimPosition(this.session, this.#place);
    if (position === null) throw replaced(this.#place.address);
    this.#position = position;
  }

  /** In a transaction of its own. */
  async store(changes: Partial<Position>): Promise<void> {
    const position = { ...this.#position, ...changes };
    if (!(await updatePosition(this.session, position))) throw replaced(this.#place.address);
    this.#position = position;
  }

  /** @param format the format description of the row events, in base64 */
  async describeRows(format: string): Promise<void> {
    if (format === this.#format) return;
    await this.session.query(`BINLOG ${quoteOption(format)}`);
    // That statement prepares the session for programs that give each transaction its GTID.
    await this.session.query("SET SESSION gtid_next = 'AUTOMATIC'");
    this.#format = format;
  }

  /** Begins a branch. Its first change is that of the position, so a follower that was replaced changes no row. */
  async begin(name: string, position: Position): Promise<void> {
    await this.session.query(`XA START ${quoteOption(name)}`);
    if (!(await updatePosition(this.session, position))) throw replaced(this.#place.address);
  }

  async change(piece: Buffer): Promise<void> {
    if (this.#bytes + piece.length > statementBytes) await this.send();
    this.#rows.push(piece);
    this.#bytes += piece.length;
  }

  /** Applies the changes that it has collected. */
  async send(): Promise<void> {
    if (this.#bytes === 0) return;
    const rows = Buffer.concat(this.#rows).toString('base64');
    [this.#rows, this.#bytes] = [[], 0];
    await this.#unblocked(this.#link, this.session.query(`BINLOG '${rows}'`));
  }

  async end(name: string, how: 'prepare' | 'commit'): Promise<void> {
    const xid = quoteOption(name);
    await this.session.query(`XA END ${xid}`);
    await this.session.query(how === 'prepare' ? `XA PREPARE ${xid}` : `XA COMMIT ${xid} ONE PHASE`);
  }

  /** After the commit of the branch that `begin` has got this position for. */
  committed(position: Position): void {
    this.#position = position;
  }

  /**
   * MySQL commits DDL by itself, so the position cannot tell whether a statement was executed. Its GTID can: the statements of a
   * shard get the GTIDs 1, 2, 3 … of a source that exists only for this.
   * @param original its GTID in the source
   */
  async define(definition: LoggedDefinition, original: string): Promise<void> {
    const { address, signal, start } = this.#place;
    const isNew = this.#definitionLink?.isOpen() !== true;
    if (isNew || this.#definitionLink === null) this.#definitionLink = await openMysql(address, signal);
    const link = this.#definitionLink;
    const session = new MysqlSession({ ...address, statementTimeoutMs }, signal, link);
    // First the lock: a later follower then ends this session, or makes the following write fail.
    if (isNew) await takeLock(session, definitionLock);
    const source = uuidText(createHash('sha256').update(start).digest());
    const executed = GtidSet.parse(await executedGtids(this.session));
    let { statements } = this.#position;
    // A copy may have GTIDs of this source from an earlier life of its data.
    if (this.#position.lastStatement !== original)
      do statements += 1;
      while (executed.has(source, statements));
    await this.store({ statements, lastStatement: original });
    if (executed.has(source, statements)) return;
    const replay = (): Promise<void> =>
      this.#unblocked(link, replayDefinition(session, definition, `${source}:${String(statements)}`));
    await (/\b(?:TRIGGER|FUNCTION)\b/i.test(definition.text.toString())
      ? trustingDefinitions(this.session, replay)
      : replay());
  }

  close(): void {
    closeMysql(this.#link);
    if (this.#definitionLink !== null) closeMysql(this.#definitionLink);
  }

  /** Readers hold up DDL with their metadata locks, and rows with `FOR SHARE`. */
  #unblocked<T>({ connection }: MysqlLink, work: Promise<T>): Promise<T> {
    return withoutBlockers(this.#place, connection.threadId, work);
  }
}

const replaced = (address: SqlAddress): KlusterError =>
  new KlusterError(
    'standby_follower_replaced',
    `${colonAddress(address)} has another follower, was copied again, or follows no longer`,
  );
