import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, sameAddress, type HostPort } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import type { Step } from '../../jobs/plan.ts';
import type { ManagerGroup, ManagerPeer, Services } from '../../jobs/services.ts';
import { drainedHosts } from '../machine/catalog.ts';
import { knownManagers } from './known-managers.ts';
import { whyKept } from './why-kept.ts';

const changeMs = 90_000;
const handOverMs = 30_000;
const endingMs = 10_000;

/** Ends the work of this manager on the job; the next leader resumes it. */
async function handOver(managers: ManagerGroup, to: ManagerPeer, signal: AbortSignal): Promise<never> {
  await managers.handOver(to);
  await sleep(endingMs, signal);
  throw new KlusterError('leader_not_moved', 'this manager still leads');
}

/** The new leader completes this step, because this manager's term ends during it. */
export function transferStep(target: ManagerPeer): Step<Services> {
  return {
    kind: 'step',
    key: 'hand_over',
    title: `wait until ${colonAddress(target)} leads`,
    deadlineMs: handOverMs,
    retry: { attempts: 1, firstDelayMs: 0, maximumDelayMs: 0 },
    async run({ services: { managers }, signal }) {
      if (sameAddress(managers.self, target)) return null;
      if (!(await managers.isReady(target))) {
        throw new KlusterError(
          'leader_not_moved',
          `${colonAddress(target)} does not answer, or cannot lead now`,
        );
      }
      return handOver(managers, target, signal);
    },
  };
}

export function addSteps(peer: ManagerPeer): readonly Step<Services>[] {
  return [
    {
      kind: 'step',
      key: 'join',
      title: `let ${colonAddress(peer)} catch up with the others`,
      weight: 5,
      deadlineMs: changeMs,
      async run({ services: { managers, catalog }, signal }) {
        // It may be set up anew.
        await catalog.database.write((sql) => catalog.knownKeys.forget(sql, colonAddress(peer)), signal);
        await managers.add(peer, signal);
        return null;
      },
      async undo({ services: { managers }, signal }) {
        await managers.remove(peer, signal);
      },
    },
    tellStep(),
  ];
}

/** The next leader completes this step, if this manager is one of those that leave. */
export function leaveStep(where: string, isLeaving: (manager: HostPort) => boolean): Step<Services> {
  return {
    kind: 'step',
    key: 'hand_over',
    title: `move the leader away from ${where}`,
    deadlineMs: handOverMs,
    async run({ services, signal }) {
      const { managers } = services;
      if (!isLeaving(managers.self)) return null;
      const drained = await drainedHosts(services, signal);
      for (const other of await managers.members()) {
        if (isLeaving(other) || drained.has(other.hostaddr) || !(await managers.isReady(other))) continue;
        return handOver(managers, other, signal);
      }
      throw new KlusterError('leader_not_moved', 'no other manager can lead now');
    },
  };
}

/** Since the job was prepared, another manager may have failed or been drained, or a metadata server deleted. */
async function requireRemovable(services: Services, peer: ManagerPeer): Promise<void> {
  const members = await services.managers.members();
  // An earlier attempt has removed it.
  if (!members.some((member) => sameAddress(member, peer))) return;
  const refusal = await whyKept(services, members, peer);
  if (refusal !== undefined)
    throw new KlusterError('peer_refused', `${colonAddress(peer)} stays: ${refusal.rule}`);
}

export function removeSteps(peer: ManagerPeer): readonly Step<Services>[] {
  return [
    leaveStep(colonAddress(peer), (manager) => sameAddress(manager, peer)),
    {
      kind: 'step',
      key: 'remove',
      title: `remove ${colonAddress(peer)}`,
      deadlineMs: changeMs,
      async run({ services, signal }) {
        const { managers, catalog } = services;
        await requireRemovable(services, peer);
        await managers.remove(peer, signal);
        await catalog.database.write((sql) => catalog.knownKeys.forget(sql, colonAddress(peer)), signal);
        return null;
      },
    },
    tellStep(),
  ];
}

/** Updates the public table in which clients find the managers. */
function tellStep(): Step<Services> {
  return {
    kind: 'step',
    key: 'tell',
    title: 'record the managers',
    deadlineMs: 20_000,
    async run({ services, signal }) {
      const { catalog, managers } = services;
      const others = (await managers.members()).filter((member) => !sameAddress(member, managers.self));
      await catalog.database.write((sql) => catalog.managers.setAll(sql, [managers.self, ...others]), signal);
      await knownManagers(services, signal);
      return null;
    },
  };
}
