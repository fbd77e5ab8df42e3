import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { fixedDelay, retry } from '../../../../base/core/retry.ts';
import { isResumable } from '../../../../base/engines/faults.ts';
import {
  closePostgres,
  openPostgres,
  PostgresSession,
  withPostgres,
  type PostgresLink,
} from '../../../../base/engines/postgres/connection.ts';
import { settingsStatement } from '../../../../base/engines/postgres/session-settings.ts';
import type { SqlAddress, SqlSession } from '../../../../base/engines/sql.ts';
import type { ImportPlan } from '../../core/plan.ts';
import type { RowsFacts } from '../../core/rows-progress.ts';
import type { SourceAddress } from '../../../../base/core/imports/source-address.ts';
import { clusterPass } from '../../engines/postgres/gate/cluster-gate.ts';
import { pieceTimeoutMs } from '../../engines/postgres/rows/copy-streams.ts';
import { endFormerSessions, sessionName } from '../../engines/postgres/rows/former-sessions.ts';
import type { Progress } from '../../engines/postgres/rows/position.ts';
import type { TargetLink } from '../../engines/postgres/rows/row-writer.ts';
import { rowSettings } from '../../engines/postgres/rows/source-tables.ts';
import { withSource } from '../../engines/postgres/source-connection.ts';

export type Facts = RowsFacts & { readonly bytes: number };

/** One attempt of the operation `import-rows`. */
export interface RowsRun {
  readonly name: string;
  readonly turn: number;
  readonly plan: Pick<ImportPlan, 'tables' | 'sequences' | 'searchPath' | 'revision'>;
  readonly source: SourceAddress;
  readonly comps: readonly SqlAddress[];
  readonly progress: Progress;
  /** Aborted when the attempt ends. */
  readonly signal: AbortSignal;
  readonly report: (facts: Partial<Facts>) => void;
}

/** In ms. */
const connectTimeoutMs = 10_000;
const againMs = 500;

/** Repeats the work while a server is away. The manager ends an import that waits too long, because its slot grows. */
export async function patiently<T>(
  { signal, report }: Pick<RowsRun, 'signal' | 'report'>,
  work: () => Promise<T>,
): Promise<T> {
  const beforeWait = (error: unknown): void => report({ error: errorText(error), lagMs: null });
  return retry(
    { ...fixedDelay(againMs), signal, when: (error) => signal.aborted || isResumable(error), beforeWait },
    () => work(),
  );
}

const settingsFor = ({ name, turn, plan: { searchPath } }: RowsRun): Readonly<Record<string, string>> => ({
  ...rowSettings,
  application_name: sessionName(name, turn),
  // Functions in checks, indexes and generated columns may name others without a schema.
  search_path: searchPath === '' ? 'pg_catalog' : `pg_catalog, ${searchPath}`,
  jit: 'off',
});

/** A session on the source that reads rows. */
export function withSourceRows<T>(
  run: RowsRun,
  work: (session: SqlSession, link: PostgresLink) => Promise<T>,
): Promise<T> {
  return withSource(run.source, run.signal, work, {
    settings: settingsFor(run),
    statementTimeoutMs: pieceTimeoutMs,
  });
}

async function connect(run: RowsRun, comp: SqlAddress): Promise<TargetLink> {
  const { name, signal } = run;
  const options = '-c kluster.foreign_key_checks=off';
  const address = { ...comp, options, connectTimeoutMs, statementTimeoutMs: pieceTimeoutMs };
  const link = await openPostgres(address, signal);
  const session = new PostgresSession(address, signal, link);
  const settings = {
    ...settingsFor(run),
    session_replication_role: 'replica',
    xmloption: 'content',
    client_connection_check_interval: '2s',
    // The transaction of an agent whose machine is gone keeps the next one waiting.
    tcp_keepalives_idle: '5',
    tcp_keepalives_interval: '2',
    tcp_keepalives_count: '5',
    'kluster.write_pass': clusterPass(name, 'following'),
  };
  try {
    await session.query(settingsStatement(settings));
  } catch (error) {
    link.cut();
    throw error;
  }
  return { link, session, signal, server: `PostgreSQL ${comp.hostaddr}:${String(comp.port)}` };
}

/** On the first compute node that answers. The caller closes the link. */
export async function openTarget(run: RowsRun): Promise<TargetLink> {
  let failure: unknown = new TypeError('a cluster without compute nodes');
  for (const comp of run.comps) {
    try {
      return await connect(run, comp);
    } catch (error) {
      if (!isResumable(error)) throw error;
      failure = error;
    }
  }
  throw failure;
}

export async function withTarget<T>(run: RowsRun, work: (to: TargetLink) => Promise<T>): Promise<T> {
  const to = await openTarget(run);
  try {
    return await work(to);
  } finally {
    closePostgres(to.link);
  }
}

/** On all compute nodes that answer. Also those of this turn. */
export async function endTargetSessions({ comps, name, turn, signal }: RowsRun): Promise<void> {
  await Promise.allSettled(
    comps.map((comp) => withPostgres(comp, signal, (session) => endFormerSessions(session, name, turn))),
  );
}
