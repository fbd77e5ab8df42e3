import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import { sameAddress } from '../../../base/core/model.ts';
import type { ManagerPeer, Services } from '../../jobs/services.ts';
import { drainedHosts } from '../machine/catalog.ts';

const keeper =
  'it has the only metadata server: add others first (`kluster add-nodes --cluster-id -1 --nodes 2`)';

/**
 * Why a manager cannot be removed, e.g. because the remaining ones could not elect a leader; undefined if it
 * can.
 */
export async function whyKept(
  services: Services,
  members: readonly ManagerPeer[],
  leaving: ManagerPeer,
): Promise<Pick<Violation, 'rule' | 'code'> | undefined> {
  const { managers, catalog } = services;
  const staying = members.filter((member) => !sameAddress(member, leaving));
  if (staying.length === 0) return { code: 70_201, rule: 'it is the last manager' };
  const servers = await catalog.database.read((sql) => catalog.metadataNodes.list(sql));
  if (servers.length === 1 && servers[0]?.hostaddr === leaving.hostaddr)
    return { code: 70_201, rule: keeper };
  const drained = await drainedHosts(services);
  const ready = await Promise.all(
    staying
      .filter(({ hostaddr }) => !drained.has(hostaddr))
      .map(async (member) => sameAddress(member, managers.self) || managers.isReady(member)),
  );
  const answering = ready.filter(Boolean).length;
  if (answering > staying.length / 2) return undefined;
  const rule = `without it ${String(answering)} of ${String(staying.length)} managers would answer, which is no majority`;
  return { code: 70_201, rule };
}
