import { randomBytes } from 'node:crypto';
import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import {
  answerJoin,
  invitationText,
  hasValidProof,
  type JoinAnswer,
  type JoinRequest,
} from '../../base/core/api/join-exchange.ts';
import { machineKeys, machineKeysText } from '../../base/core/trust/machine-keys.ts';
import { urlHost } from '../../base/core/url-host.ts';
import type { ManagerInvitations } from '../http/leadership.ts';
import { findEtcd } from '../../base/engines/installation/etcd-installation.ts';
import { ensureAuthority } from '../leadership/certificates.ts';
import { managerPlace } from '../leadership/election.ts';
import type { Peers } from './peers.ts';
import type { Home } from './home.ts';
import { homeConfigSchema, managerUrl, type HomeConfig } from './home-config.ts';
import {
  catalogKey,
  installationSecret,
  machineSecret,
  metadataCredentialsSchema,
  readMetadataCredentials,
} from './secrets.ts';

/** Settings that are the same for all managers of an installation. */
const sharedConfig = Type.Object({
  ...Type.Pick(homeConfigSchema, [
    'auth',
    'tokens',
    'names',
    'applicationPassword',
    'failover',
    'retention',
    'indexUpkeep',
  ]).properties,
  /** The files of an operator's certificate are on one machine only, so other managers make certificates themselves. */
  tls: Type.Optional(Type.Literal('own')),
});

/** Everything that a new manager needs to join the installation. */
export const joinBundle = Type.Object({
  /** The first secret of the installation. */
  secret: Type.String(),
  /** What has replaced it for the keys of machines. */
  machineSecret: Type.Optional(Type.String()),
  catalogKey: Type.String(),
  metadata: metadataCredentialsSchema,
  authority: Type.Object({ certificate: Type.String(), key: Type.String() }),
  managers: Type.Array(managerPlace),
  config: sharedConfig,
});
export type JoinBundle = Type.Static<typeof joinBundle>;

const secretBytes = 32;
const idBytes = 9;

/** @throws KlusterError peer_refused */
function requireReachable({ hostaddr }: HomeConfig): void {
  if (!['127.0.0.1', '::1', 'localhost'].includes(hostaddr)) return;
  throw new KlusterError(
    'peer_refused',
    `This installation is on ${hostaddr}, where other machines do not reach it: set it up anew with \`kluster up --hostaddr ADDRESS\` to have several machines`,
  );
}

interface InvitationsOptions {
  readonly home: Home;
  readonly config: HomeConfig;
  readonly peers: Peers;
  /** Called when another manager may join from now on; resolves when this manager leads again. */
  onShared(): Promise<void>;
  /** Called before the machine with this address is invited: it may be set up anew. */
  forgetKey(hostaddr: string): Promise<void>;
}

/**
 * Invitations for machines that will run another manager. An invitation expires after an hour or after its
 * first use.
 */
export class Invitations implements ManagerInvitations {
  readonly #options: InvitationsOptions;

  constructor(options: InvitationsOptions) {
    this.#options = options;
  }

  async invite(): Promise<string> {
    const { config, peers } = this.#options;
    requireReachable(config);
    await findEtcd();
    if (!peers.exist) {
      await peers.found();
      await this.#options.onShared();
    }
    const [id, secret] = [idBytes, secretBytes].map((count) => randomBytes(count).toString('base64url'));
    if (id === undefined || secret === undefined) throw new Error('there are two of them');
    await peers.storeInvitation(id, secret);
    return invitationText({ id, secret, urls: [managerUrl(config, 'http')] });
  }

  async inviteMachine(hostaddr: string): Promise<string> {
    const { home, config, peers } = this.#options;
    requireReachable(config);
    await this.#options.forgetKey(hostaddr);
    const members = await peers.members();
    const urls = members.map((member) => `http://${urlHost(member.hostaddr)}:${String(member.port)}`);
    const [first, present] = [await installationSecret(home), await machineSecret(home)];
    return machineKeysText(machineKeys(present, hostaddr, urls, first));
  }

  async accept(request: JoinRequest): Promise<JoinAnswer> {
    const secret = await this.#options.peers.takeInvitation(request.invitation, (known) =>
      hasValidProof(request, known),
    );
    if (secret === undefined) {
      throw new KlusterError(
        'invitation_refused',
        'The invitation was used before, is older than an hour, or was altered',
      );
    }
    return answerJoin(request, secret, JSON.stringify(await this.#bundle()));
  }

  async #bundle(): Promise<JoinBundle> {
    const { home, config, peers } = this.#options;
    const metadata = await readMetadataCredentials(home);
    if (metadata === undefined) throw new KlusterError('configuration', 'the home names no metadata server');
    return {
      secret: await installationSecret(home),
      machineSecret: await machineSecret(home),
      catalogKey: await catalogKey(home),
      metadata,
      authority: await ensureAuthority(home.managersDirectory),
      managers: (await peers.members()).map(({ hostaddr, port, channelPort }) => ({
        hostaddr,
        port,
        channelPort,
      })),
      config: Value.Clean(sharedConfig, {
        ...structuredClone(config),
        ...(config.tls !== undefined && { tls: 'own' }),
      }) as Type.Static<typeof sharedConfig>,
    };
  }
}
