import Type from 'typebox';
import { copiesOf } from '../../../../agent/operations/copies.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { pathSpace } from '../../../../agent/path-space.ts';
import { dataBytes } from '../../../../base/engines/mysql/copies/data-copies.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { instanceId } from '../../../../base/core/ids.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { cloneRefusal } from '../../../../base/core/versions/mysql-versions.ts';
import type { DataCopies } from '../../../../base/engines/engine.ts';
import { endLocalClone } from '../../../../base/engines/mysql/local-clone.ts';
import { serverVersion } from '../../../../base/engines/mysql/server-version.ts';
import { unseal } from '../../../../base/core/trust/seal.ts';
import { Donor, type Fetched } from '../../core/copies.ts';
import { pairUser } from '../../../../base/core/pairs/pair-account.ts';
import { cloneFromPeer, requirePeerClone } from '../../engines/mysql/clone-from-peer.ts';
import { endCopiedBranches } from '../../engines/mysql/copied-branches.ts';
import { dropDonorsTables } from '../../engines/mysql/own-tables.ts';
import { storeStart } from '../../engines/mysql/position.ts';
import { sourceAddress } from '../../engines/mysql/source-address.ts';

const OnInstance = Type.Object({ instanceId: Type.String() });
const subject = (request: { readonly instanceId: string }): string => request.instanceId;

const mebibyte = 1024 * 1024;
/** In MiB; for the redo log of the copy, and for the servers of the machine. */
const spareMb = 256;

/** Clones a server of the primary cluster beside the data of a storage node, which keeps serving them. */
export const fetchShardOperation = defineOperation({
  name: 'fetch-shard',
  request: Type.Object({
    ...OnInstance.properties,
    donor: Donor,
    sealedPassword: Type.String(),
    start: Type.String(),
  }),
  subject,
  async run({ signal, instances, secret, report, cleanedUp }, request): Promise<Fetched> {
    const copies = copiesOf(instances, request.instanceId);
    const { authority } = request.donor;
    const password = unseal(secret, 'operation-passwords', request.sealedPassword);
    const donor = sourceAddress(request.donor, { user: pairUser, password }, authority);
    const refusal = cloneRefusal(request.donor.version, await copies.ask(serverVersion, signal));
    if (refusal !== null)
      throw new KlusterError(
        'version_mismatch',
        `${refusal}: give both clusters the same version, with update_cluster`,
      );
    // The agent may have been killed during an earlier run.
    await copies.ask(endLocalClone, signal);
    await copies.received.remove();
    await cleanedUp();
    // Before the next answer, after which the job may delete the present data.
    await requirePeerClone({ recipient: copies, donor }, signal);
    const fetched: Fetched = { gtids: null };
    if (!(await fitsBeside(copies, request.donor, signal))) return fetched;
    try {
      await copies.received.receive(
        {
          authority,
          fill: (paths) => cloneFromPeer({ recipient: copies, donor, report, ...paths }, signal),
          async open(session) {
            report({ doing: 'ending the prepared transactions of the copy', done: 0, total: 0 });
            await session.query('SET SESSION sql_log_bin = OFF');
            await session.query('SET GLOBAL super_read_only = OFF');
            const gtids = (await endCopiedBranches(session, donor, signal)).toString();
            await dropDonorsTables(session);
            await storeStart(session, { start: request.start, gtids, isConsistent: false });
            fetched.gtids = gtids;
          },
        },
        signal,
      );
      return fetched;
    } catch (error) {
      await copies.received.remove();
      throw error;
    }
  },
});

/** @throws KlusterError no_room_for_standby if the copy does not fit in the place of the present data either */
async function fitsBeside(copies: DataCopies, donor: Donor, signal: AbortSignal): Promise<boolean> {
  const { place } = copies.received;
  const { availableMb } = await pathSpace(place);
  const neededMb = Math.ceil(donor.bytes / mebibyte) + spareMb;
  if (availableMb >= neededMb) return true;
  const presentMb = Math.floor((await copies.ask(dataBytes, signal)) / mebibyte);
  if (availableMb + presentMb >= neededMb + spareMb) return false;
  throw new KlusterError(
    'no_room_for_standby',
    `the copy of ${colonAddress(donor)} needs ${String(neededMb)} MiB at ${place}, where ${String(availableMb)} MiB are free`,
  );
}

/** Replaces the data of a storage node by the fetched ones, and starts its server read-only. */
export const adoptShardOperation = defineOperation({
  name: 'adopt-shard',
  request: OnInstance,
  subject,
  async run({ signal, instances }, request) {
    const instance = instances.find(instanceId(request.instanceId));
    await copiesOf(instances, request.instanceId).received.adopt((fill) =>
      instance.refill(signal, (_, started) => fill(started)),
    );
    return null;
  },
});

/** Deletes fetched data that are not needed. */
export const discardShardOperation = defineOperation({
  name: 'discard-shard',
  request: OnInstance,
  subject,
  async run({ instances }, request) {
    await copiesOf(instances, request.instanceId).received.remove();
    return null;
  },
});
