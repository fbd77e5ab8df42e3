import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { colonAddress, sameAddress } from '../../base/core/model.ts';
import type { ManagersAuthority } from '../jobs/services.ts';
import {
  adoptAuthority,
  fingerprintOf,
  halfAdopted,
  keepAuthority,
  knownAuthorities,
  nextAuthority,
  storeNextAuthority,
  type KnownAuthorities,
} from './authority-change.ts';
import { prepareOrder, type AuthorityOrder } from './authority-order.ts';
import { hasAuthority, managerIdentity } from './certificates.ts';
import type { Group } from './group.ts';
import { channelOf, type ManagerPeer } from './group-state.ts';
import { Membership } from './membership.ts';

const identity = Type.Object({ publicKey: Type.String() });
const authorities = Type.Object({
  present: Type.String(),
  next: Type.Union([Type.String(), Type.Null()]),
});
const identityMs = 2000;
/** In ms; includes a restart of etcd. */
const orderMs = 40_000;

/**
 * @param own `directory` with the certificates of this manager
 * @param groupNow undefined while this is the only manager
 */
export function managersAuthority(
  {
    directory,
    hostaddr,
    onAuthority,
  }: {
    readonly directory: string;
    readonly hostaddr: string;
    readonly onAuthority?: () => Promise<void>;
  },
  groupNow: () => Group | undefined,
): ManagersAuthority {
  const adopt = async (fingerprint: string, signal: AbortSignal): Promise<void> => {
    const group = groupNow();
    if (group === undefined) {
      await adoptAuthority(directory, fingerprint);
      await onAuthority?.();
      return;
    }
    for (const member of await members(group)) {
      signal.throwIfAborted();
      await tell(group, member, { does: 'adopt', fingerprint });
    }
  };

  return {
    async identities() {
      const group = groupNow();
      if (group === undefined) return new Map();
      const found = await Promise.all(
        (await members(group)).map(async (member) => {
          const key = await identityOf(group, member, directory);
          return key === undefined ? [] : [[colonAddress(member), key] as const];
        }),
      );
      return new Map(found.flat());
    },

    async finish(signal) {
      if (!(await hasAuthority(directory))) return;
      const begun = halfAdopted(await authoritiesOf(groupNow(), directory));
      if (begun !== undefined) await adopt(begun, signal);
    },

    async prepare(keys, signal) {
      const group = groupNow();
      // Without it, nobody trusts certificates of this manager.
      if (!(await hasAuthority(directory))) return null;
      const next = await nextAuthority(directory);
      if (group === undefined) await storeNextAuthority(directory, next);
      else
        for (const member of await members(group)) {
          signal.throwIfAborted();
          const key = keys.get(colonAddress(member));
          if (key === undefined)
            throw new KlusterError('manager_unreachable', `${colonAddress(member)} has not told its key`);
          await tell(group, member, prepareOrder(next, key));
        }
      return fingerprintOf(next.certificate);
    },

    async keep() {
      const group = groupNow();
      if (group === undefined) return keepAuthority(directory, hostaddr);
      for (const member of await members(group))
        await tell(group, member, { does: 'keep' }).catch((error: unknown) => {
          // Its certificate is accepted all the same, because of the link to the present authority.
          if (!(error instanceof KlusterError)) throw error;
        });
    },

    adopt,
  };
}

/** This manager is the last one: its own part may end its term. */
async function members(group: Group): Promise<readonly ManagerPeer[]> {
  const all = await new Membership(group).members();
  const isSelf = (member: ManagerPeer): boolean => sameAddress(member, group.self);
  return [...all.filter((member) => !isSelf(member)), ...all.filter(isSelf)];
}

async function tell(group: Group, member: ManagerPeer, order: AuthorityOrder): Promise<void> {
  if (sameAddress(member, group.self)) await group.changeAuthority(order);
  else await group.channel.ask(channelOf(member), 'authority', order, orderMs);
}

/** What each manager has. Every one must answer. */
async function authoritiesOf(
  group: Group | undefined,
  directory: string,
): Promise<readonly KnownAuthorities[]> {
  const own = await knownAuthorities(directory);
  if (group === undefined) return [own];
  const others = (await members(group)).filter((member) => !sameAddress(member, group.self));
  const answers = await Promise.all(
    others.map((member) => group.channel.ask(channelOf(member), 'authorities', {}, identityMs)),
  );
  return [own, ...answers.map((answer) => Value.Parse(authorities, answer))];
}

/** Undefined if the manager does not answer, or has an earlier version. */
async function identityOf(group: Group, member: ManagerPeer, directory: string): Promise<string | undefined> {
  if (sameAddress(member, group.self)) return managerIdentity(directory);
  const answer = await group.channel
    .ask(channelOf(member), 'identity', {}, identityMs)
    .catch((error: unknown) => {
      if (error instanceof KlusterError) return undefined;
      throw error;
    });
  return Value.Check(identity, answer) ? answer.publicKey : undefined;
}
