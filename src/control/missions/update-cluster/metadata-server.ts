import type { InstanceView } from '../../../base/core/agent-protocol.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { runsReplacedBuild } from '../../../base/core/versions/replaced-build.ts';
import { withMysql } from '../../../base/engines/mysql/session/connection.ts';
import {
  definitionObstacles,
  variableObstacles,
  type Upgrade,
} from '../../../base/engines/mysql/upgrade-obstacles.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { Context } from '../clusters/orders.ts';
import { diskObstacles } from './checks.ts';
import { versionsFor, type Surveyed } from './survey.ts';

/** The only metadata server has no agent: a manager runs it. */

export async function surveyMetadataServer({ services }: Context): Promise<Omit<Surveyed<never>, 'node'>> {
  const { view, engines } = await services.metadata.server();
  const { hostaddr, port, engineVersion: version } = view;
  return {
    view,
    hostaddr,
    port,
    version,
    installed: versionsFor(view, engines),
    hasOldLibraries: runsReplacedBuild(view, engines),
  };
}

export function metadataServerObstacles(
  { services, signal }: Context,
  view: InstanceView,
  upgrade: Upgrade,
): Promise<readonly string[]> {
  const { hostaddr, port } = view;
  return withMysql({ hostaddr, port, ...services.metadata.accounts.management }, signal, async (session) => [
    ...diskObstacles(view),
    ...(await variableObstacles(session, upgrade)),
    ...(await definitionObstacles(session, upgrade)),
  ]);
}

/** The job cannot store anything while the server is down. If this ends the term of the leader, the step is repeated. */
export function metadataServerStep({ from, to }: Upgrade): Step<Services> {
  return {
    kind: 'step',
    key: 'metadata_server',
    title: `restart the metadata server with MySQL ${to}`,
    deadlineMs: 900_000,
    async run({ services }) {
      try {
        await services.metadata.changeVersion(to);
        return null;
      } catch (error) {
        if (!(error instanceof KlusterError) || error.kind !== 'instance_start_failed') throw error;
        const what = from === to ? 'its new libraries' : `MySQL ${to}, and still has ${from}`;
        throw new KlusterError(
          'update_stopped',
          `the metadata server does not start with ${what}: ${errorText(error)}`,
        );
      }
    },
  };
}
