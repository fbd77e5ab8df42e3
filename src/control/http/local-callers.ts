import type { Socket } from 'node:net';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { lookUpUser } from '../../base/system/engine-user.ts';
import type { AccessConfig } from './access.ts';
import { SocketOwners } from './socket-owner.ts';

/**
 * The kernel shows this id for all users outside the user namespace (user_namespaces(7)), so it identifies
 * nobody.
 */
const unmappedUid = 65_534;

/** The users of this machine who need no token, by user id. */
async function admittedUsers(config: AccessConfig): Promise<ReadonlyMap<number, string>> {
  const admitted = new Map<number, string>();
  if (config.auth === 'none') return admitted;
  if ((config.tokens ?? []).length === 0) {
    for (const uid of [0, process.getuid?.() ?? 0, config.ownerUid ?? 0]) {
      if (uid === unmappedUid || admitted.has(uid)) continue;
      admitted.set(uid, (await lookUpUser(String(uid)))?.name ?? String(uid));
    }
  }
  for (const [index, name] of (config.localUsers ?? []).entries()) {
    const user = await lookUpUser(name);
    if (user === undefined || user.uid === unmappedUid) {
      const problem = user === undefined ? 'this machine has no such user' : 'every user can act as this one';
      throw new KlusterError(
        'configuration',
        `Will not start: localUsers[${String(index)}] is ${JSON.stringify(name)}: ${problem}`,
      );
    }
    admitted.set(user.uid, user.name);
  }
  return admitted;
}

/** Identifies callers without a token by the system user that owns the other end of the connection. */
export class LocalCallers {
  readonly #admitted: ReadonlyMap<number, string>;
  readonly #owners = new SocketOwners();

  private constructor(admitted: ReadonlyMap<number, string>) {
    this.#admitted = admitted;
  }

  /** @throws KlusterError `configuration` when localUsers contains an unknown user. */
  static async of(config: AccessConfig): Promise<LocalCallers> {
    return new LocalCallers(await admittedUsers(config));
  }

  /** Call it for every new connection of the server. */
  accepted(socket: Socket): void {
    if (this.#admitted.size > 0) this.#owners.accepted(socket);
  }

  /** The name of the caller; throws `unauthorized`. */
  async userOf(socket: Socket): Promise<string> {
    if (this.#admitted.size === 0) {
      throw new KlusterError('unauthorized', 'The request has no bearer token');
    }
    const uid = await this.#owners.ownerOf(socket);
    const name = uid === undefined ? undefined : this.#admitted.get(uid);
    if (name !== undefined) return name;
    const caller =
      uid === undefined
        ? 'the process that has opened the connection is unknown'
        : `this request came from user ${String(uid)} of this machine`;
    throw new KlusterError(
      'unauthorized',
      `The request has no bearer token, and only ${[...this.#admitted.values()].join(', ')} may use the API without one; ${caller}`,
    );
  }
}
