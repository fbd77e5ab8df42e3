import { AgentClient } from '../../../src/base/client/agent.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import type { HostPort } from '../../../src/base/core/model.ts';
import { openMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import type { Home } from '../../../src/control/manager/home.ts';
import { acceptsPassword } from '../../../src/base/engines/mysql/password-change.ts';
import { installationSecret, readMetadataCredentials } from '../../../src/control/manager/secrets.ts';
import { obeysEarlierManager } from '../fakes/earlier-manager.ts';

const waitMs = 10_000;

/** What somebody can open with a copy of the home of a manager. */
export interface StolenHome {
  /** Whether an agent obeys, to the present or to an earlier way of signing. */
  commands(agent: HostPort): Promise<boolean>;
  /** Whether a metadata server accepts the administrator's password. */
  logsIn(server: HostPort): Promise<boolean>;
  /** Opens a session with a metadata server. The result tells whether the session is still open. */
  enter(server: HostPort): Promise<() => boolean>;
}

/** Takes the secrets as they are now. */
export async function stealHome(home: Home): Promise<StolenHome> {
  const secret = await installationSecret(home);
  const metadata = await readMetadataCredentials(home);
  if (metadata === undefined) throw new Error('the home has no account of the metadata server');
  const { user, password } = metadata;
  const account = { user, password, connectTimeoutMs: waitMs };
  return {
    async commands({ hostaddr, port }) {
      // A high epoch would shut out the manager.
      const agent = new AgentClient({ hostaddr, port, secret, epoch: () => 1 });
      const isObeyed = await agent.about().then(
        () => true,
        (error: unknown) => error instanceof KlusterError && error.kind === 'stale_epoch',
      );
      return isObeyed || obeysEarlierManager({ hostaddr, port }, secret);
    },
    logsIn: ({ hostaddr, port }) =>
      acceptsPassword({ hostaddr, port, ...account }, AbortSignal.timeout(waitMs)),
    async enter({ hostaddr, port }) {
      return (await openMysql({ hostaddr, port, ...account }, AbortSignal.timeout(waitMs))).isOpen;
    },
  };
}
