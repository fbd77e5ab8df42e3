import type { Services } from '../../../control/jobs/services.ts';
import { clusterActivity } from '../queries/cluster-activity.ts';
import type { Scope } from '../../../control/manager/diagnostics/scope.ts';
import type { Collection } from '../../../control/manager/diagnostics/collection.ts';

const mostStatements = 100;
const usualPeriodMs = 86_400_000;

/** The most expensive statements of a cluster and its lock waits, without the texts that can have values. */
export async function collectActivity(
  collection: Collection,
  { services, cluster }: { readonly services: Services; readonly cluster: NonNullable<Scope['cluster']> },
  scope: Scope,
): Promise<void> {
  const activity = clusterActivity(services);
  const folder = `clusters/${cluster.name}`;
  const until = new Date();
  const since = scope.since ?? new Date(until.getTime() - usualPeriodMs);
  const add = async (
    name: string,
    read: (signal: AbortSignal) => Promise<{ missing: readonly string[]; shown: unknown }>,
  ): Promise<void> => {
    const answer = await collection.attempt(name, read);
    if (answer === undefined) return;
    for (const why of answer.missing) collection.miss(`a part of ${name}`, why);
    await collection.addJson(name, answer.shown);
  };
  await Promise.all([
    add(`${folder}/statements.json`, async (signal) => {
      const { found, missing } = await activity.statements(
        cluster.id,
        { since, until, sort: 'total', limit: mostStatements },
        signal,
      );
      return {
        missing,
        shown: {
          since,
          until,
          statements: found.map((statement) => ({ ...statement, last_error: undefined })),
        },
      };
    }),
    add(`${folder}/lock-waits.json`, async (signal) => {
      const { found, missing } = await activity.sessions(cluster.id, signal);
      const holders = new Set(found.sessions.flatMap(({ blocked_by: numbers }) => numbers));
      const involved = found.sessions.filter(
        ({ session, waits_for: lock }) => lock !== null || holders.has(session),
      );
      const sessions = involved.map((session) => ({
        ...session,
        query: undefined,
        // Applications make the keys of advisory locks from their data.
        wait_object: session.waits_for === 'advisory lock' ? undefined : session.wait_object,
      }));
      return { missing, shown: { at: found.at, sessions } };
    }),
  ]);
}
