import { pause } from '../../../../base/core/timing.ts';
import type { PostgresLink } from '../../../../base/engines/postgres/connection.ts';
import { withTextSession } from '../../../../base/engines/postgres/text-session.ts';
import { textOf, type SqlAddress, type SqlSession } from '../../../../base/engines/sql.ts';
import { Follower } from '../../../../base/changes/pipeline/follow.ts';
import { SourceShards } from '../../../../base/changes/postgres/source-shards.ts';
import type { SourceAddress } from '../../../../base/core/imports/source-address.ts';
import { searchPath } from '../../engines/postgres/definitions/read-tables.ts';
import { passSourceGate } from '../../engines/postgres/gate/source-gate.ts';
import { withSource } from '../../engines/postgres/source-connection.ts';
import { temporaryTables } from '../../engines/postgres/way-back/row-sql.ts';
import { backName, schemaOf } from '../../engines/postgres/way-back/state-tables.ts';
import { beginAsWriter, takeOver, type Writer } from '../../engines/postgres/way-back/state.ts';
import { silenceTriggers } from '../../engines/postgres/way-back/triggers.ts';
import { readBeginning } from './beginning.ts';
import { ClusterLogs, type LogOptions } from './cluster-logs.ts';
import { CurrentRows } from './current-rows.ts';
import { OldDatabase } from './old-database.ts';

export interface Following extends Pick<LogOptions, 'logAccount' | 'signal'> {
  readonly writer: Writer;
  readonly source: SourceAddress;
  readonly comp: SqlAddress;
  /** OIDs of old tables whose rows must all be read. */
  readonly stale: readonly number[];
  /** Gets the moment of the last commit of an earlier writer, in ms since 1970. */
  readonly resumed: (currentAt: number) => void;
  /** Gets the moment at which a finished round has begun, and whether it has written something. */
  readonly advanced: (currentAt: number, hasWritten: boolean) => void;
}

/** In ms; between rounds. Each round with changes holds commits over several shards up for a moment. */
const restMs = 200;
/** In ms; a statement writes all changes of a round. */
const statementTimeoutMs = 6 * 3_600_000;

const settings = {
  // Keys from binary logs have this form, and the two databases may have different locales.
  lc_monetary: 'C',
  // The planner does not know how few rows the temporary tables have. Each of them must lead to a search by an index.
  enable_seqscan: 'off',
  jit: 'off',
  // A return relies on the last round, also if the old database crashes then.
  synchronous_commit: 'on',
  // Readers wait behind a statement that waits for a lock. Autovacuum gives way after a second.
  lock_timeout: '3s',
};

/** Functions in checks, indexes and generated columns may name others without a schema. Returns the path. */
async function useSearchPath(source: SqlSession): Promise<string> {
  const [row = {}] = await source.query(
    `SELECT set_config('search_path', concat_ws(', ', 'pg_catalog', NULLIF(path, '')), false) AS path FROM (${searchPath}) AS own`,
  );
  return textOf(row, 'path');
}

async function runRounds(
  round: () => Promise<{ readonly read: string }>,
  { client }: PostgresLink,
  { advanced, signal }: Following,
): Promise<never> {
  let asked = new AbortController();
  client.on('notification', () => asked.abort());
  for (;;) {
    asked = new AbortController();
    const begun = Date.now();
    const { read } = await round();
    advanced(begun, read !== 'nothing');
    await pause(restMs, asked.signal);
    signal.throwIfAborted();
  }
}

async function follow(source: SqlSession, link: PostgresLink, following: Following): Promise<never> {
  const { writer, comp, logAccount, signal } = following;
  const stored = await takeOver(source, writer);
  following.resumed(stored.position.currentAt);
  await passSourceGate(source, writer.name);
  await source.query(`${temporaryTables}; LISTEN ${schemaOf(writer.name)}`);
  return withTextSession(comp, signal, async (cluster) => {
    await cluster.query("SET lc_monetary = 'C'");
    const position = { ...stored.position, stale: [...stored.position.stale, ...following.stale] };
    const beginning = await readBeginning({ source, cluster }, { ...stored, position }, signal);
    const { tables, parts, positions } = beginning;
    await beginAsWriter(source, writer);
    await silenceTriggers(
      source,
      schemaOf(writer.name),
      tables.map(({ oid }) => oid),
    );
    await source.query('COMMIT');
    const rows = await CurrentRows.open(cluster, parts, await useSearchPath(source));
    return ClusterLogs.with(
      { shards: new SourceShards(cluster), positions, parts, logAccount, signal },
      (logs) => {
        const follower = new Follower(
          logs,
          new OldDatabase({ source, cluster, writer, beginning, logs, rows }),
          signal,
        );
        return runRounds(() => follower.round(), link, following);
      },
    );
  });
}

/** Follows the cluster from the stored position, until something fails or changes. */
export function followBack(following: Following): Promise<never> {
  const options = { applicationName: backName(following.writer.name), statementTimeoutMs, settings };
  return withSource(
    following.source,
    following.signal,
    (source, link) => follow(source, link, following),
    options,
  );
}
