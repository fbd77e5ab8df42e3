import { sessionId, type SessionName, type SessionSignal } from '../../../base/core/api/session-id.ts';
import type { StatementJson, StatementPlanJson } from '../../../base/core/api/activity-json.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import {
  readPlan,
  readSessions,
  readStatements,
  signalSession,
  type FoundSessions,
  type StatementSelection,
} from '../engines/activity.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { askCluster, type Answer, type Question } from './ask-cluster.ts';

/**
 * What the applications of a cluster do, with all values. Each method throws the errors of `askCluster`.
 */
export interface ClusterActivity {
  statements(
    cluster: number,
    selection: StatementSelection,
    signal: AbortSignal,
  ): Promise<Answer<readonly StatementJson[]>>;
  /** @throws KlusterError statement_not_found */
  statement(
    cluster: number,
    asked: { readonly id: string; readonly since: Date; readonly until: Date },
    signal: AbortSignal,
  ): Promise<Answer<{ readonly statement: StatementJson; readonly plan: StatementPlanJson | null }>>;
  sessions(cluster: number, signal: AbortSignal): Promise<Answer<FoundSessions>>;
  /** @throws KlusterError session_not_found */
  signal(
    cluster: number,
    asked: SessionName & { readonly how: SessionSignal },
    signal: AbortSignal,
  ): Promise<void>;
}

export function clusterActivity(services: Pick<Services, 'catalog'>): ClusterActivity {
  const read = <Found>(
    cluster: number,
    signal: AbortSignal,
    ask: Question<Found>['ask'],
  ): Promise<Answer<Found>> => askCluster(services, { cluster, isRepeatable: true, ask }, signal);
  return {
    statements: (cluster, selection, signal) =>
      read(cluster, signal, (session) => readStatements(session, selection)),
    statement: (cluster, asked, signal) =>
      read(cluster, signal, async (session) => {
        const [statement] = await readStatements(session, { ...asked, sort: 'total', limit: 1 });
        if (statement !== undefined) return { statement, plan: await readPlan(session, asked.id) };
        const period = `from ${asked.since.toISOString()} to ${asked.until.toISOString()}`;
        throw new KlusterError(
          'statement_not_found',
          `Cluster ${String(cluster)} has recorded no statement ${asked.id} ${period}`,
        );
      }),
    sessions: (cluster, signal) => read(cluster, signal, readSessions),
    async signal(cluster, asked, signal) {
      // A second cancel could hit the next statement of the session.
      const { found } = await askCluster(
        services,
        { cluster, isRepeatable: false, ask: (session) => signalSession(session, asked, asked.how) },
        signal,
      );
      if (found) return;
      throw new KlusterError(
        'session_not_found',
        `Cluster ${String(cluster)} has no session ${sessionId(asked)}: it has ended`,
      );
    },
  };
}
