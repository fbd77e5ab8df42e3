import type { SqlSession } from '../../../../../base/engines/sql.ts';
import type { MetadataChange, MetadataTransaction } from '../../../core/metadata-log.ts';
import { applyChanges, type DefinitionTarget } from './apply-changes.ts';
import { awaitReaders, type ReaderWait } from './await-readers.ts';
import { lastTokenIn } from './last-token.ts';
import { wakeReaders } from './wake-readers.ts';

const concernsReaders = (change: MetadataChange): boolean =>
  change.kind === 'intent' || (change.kind === 'entry' && change.entry.objtype !== 'seq');

/** What the follower does with the metadata log. */
export class FollowedDefinitions {
  readonly #target: DefinitionTarget;
  /** A former follower may have ended before its wait, or before its announcement. */
  #mustWait = true;
  #hasNews = true;

  constructor(target: DefinitionTarget) {
    this.#target = target;
  }

  /** @param session in the transaction that decides the round, with the account of the standby's compute nodes */
  async apply(session: SqlSession, transactions: readonly MetadataTransaction[]): Promise<void> {
    const changes = transactions.flatMap((transaction) => transaction.changes);
    // Nobody reads before the end of a copy.
    this.#mustWait ||= transactions.some(
      (one) => one.position.gtids !== null && one.changes.some(concernsReaders),
    );
    this.#hasNews ||= changes.some(({ kind }) => kind !== 'sequence');
    await applyChanges(session, this.#target, changes);
  }

  /** Call it after the commit of a round. It sends nothing unless there were locks or DDL. */
  async announce(session: SqlSession): Promise<void> {
    if (this.#hasNews) await wakeReaders(session, this.#target.cluster);
    this.#hasNews = false;
  }

  /** The last transaction in the standby's DDL log; null: none. It is the `token` of the applied position, unless commits were lost. */
  lastToken(session: SqlSession): Promise<string | null> {
    return lastTokenIn(session, this.#target.definitionLog);
  }

  /** Call it before each round, and before each DDL statement of a shard. It sends nothing unless there was DDL. */
  async awaitReaders(wait: ReaderWait): Promise<void> {
    if (!this.#mustWait) return;
    // An idle node looks for news less often than the wait allows, and would count as lost.
    await this.announce(wait.metadata);
    await awaitReaders(this.#target, wait);
    this.#mustWait = false;
  }
}
