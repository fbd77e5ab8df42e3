import type { LocalServers } from '../../../agent/embedded.ts';
import type { AgentDescription } from '../../../base/core/agent-protocol.ts';
import { runsReplacedBuild } from '../../../base/core/versions/replaced-build.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';

type Server = ReturnType<LocalServers['find']>;

/**
 * Restarts the only metadata server with another version, or with new libraries. No job can run while it is down, so this function itself goes
 * back to the former version if the new one does not start.
 */
export async function changeVersion(
  server: Server,
  version: string,
  engines: AgentDescription['engines'],
): Promise<void> {
  const former = server.view().engineVersion;
  if (former === version) {
    if (runsReplacedBuild(server.view(), engines)) await restartWithNewBuild(server, engines);
    else await server.start();
    return;
  }
  try {
    await restartWith(server, version);
  } catch (error) {
    if (!(error instanceof KlusterError)) throw error;
    // A long upgrade must not be interrupted.
    if (server.view().pid === null) await restartWith(server, former);
    else throw new KlusterError('metadata', error.message);
    throw error;
  }
}

async function restartWithNewBuild(server: Server, engines: AgentDescription['engines']): Promise<void> {
  const { engine, engineVersion } = server.view();
  const build = engines[engine]?.installed?.find(({ version }) => version === engineVersion)?.directory;
  await server.stop('fast');
  try {
    await server.start();
  } catch (error) {
    if (!(error instanceof KlusterError) || error.kind !== 'instance_start_failed') throw error;
    throw new KlusterError(
      error.kind,
      `${error.message}. To go back to the former libraries, move ${build ?? 'the new build'} out of the engines directory, and run \`kluster down\` and \`kluster up\``,
      { cause: error },
    );
  }
}

async function restartWith(server: Server, version: string): Promise<void> {
  await server.stop('fast');
  await server.setVersion(version);
  await server.start();
}
