import { settingsStatement } from '../../../../base/engines/postgres/session-settings.ts';
import { endOf, type Revision } from '../../core/revision.ts';
import { runSteps } from '../../engines/postgres/define/define-target.ts';
import { requireProgress } from '../../engines/postgres/define/progress.ts';
import { targetDatabase, withTarget as withDefining } from '../../engines/postgres/define/target-session.ts';
import { clusterPass } from '../../engines/postgres/gate/cluster-gate.ts';
import { sessionName } from '../../engines/postgres/rows/former-sessions.ts';
import { awaitPrepared } from '../../engines/postgres/rows/position.ts';
import { endTargetSessions, withTarget, type RowsRun } from './rows-run.ts';

type Part = 'early' | 'late';

/** The revision, if the operation has steps left in this part of it. */
export async function unfinishedRevision(run: RowsRun, part: Part): Promise<Revision | null> {
  const { revision } = run.plan;
  if (revision === undefined || revision.number === 0) return null;
  const done = await withTarget(run, ({ session }) => requireProgress(session, run));
  return done[part] < endOf(revision[part]) ? revision : null;
}

/**
 * The attempt must have claimed the progress, and must not write rows meanwhile.
 * @throws KlusterError import_definition_refused
 */
export async function applyRevision(run: RowsRun, revision: Revision, part: Part): Promise<void> {
  const { name, turn, progress, signal } = run;
  await endTargetSessions(run);
  await withDefining(run, targetDatabase(run), async (session) => {
    await session.query(
      settingsStatement({
        application_name: sessionName(name, turn),
        // The rows of the source pass its unproven checks only in this role.
        session_replication_role: 'replica',
        'kluster.write_pass': clusterPass(name, 'following'),
      }),
    );
    await awaitPrepared(session, signal);
    if (part === 'early') await progress.revise(session, revision);
    session.fence = () => progress.requireOwn(session);
    await runSteps(session, run, part, revision[part]);
  });
}
