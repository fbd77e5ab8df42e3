import { metadataPurpose } from '../../../../control/catalog/compute-access.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../../base/core/ids.ts';
import { colonAddress, type HostPort } from '../../../../base/core/model.ts';
import { until } from '../../../../base/core/timing.ts';
import {
  acceptsPassword,
  addPassword,
  setOnlyPassword,
} from '../../../../base/engines/mysql/password-change.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { accountsOf, storagePurposes, type RotatedAccounts } from './accounts.ts';
import type { RotatePasswordsPrepared } from './parameters.ts';

const replicationMs = 60_000;

type ShardOfJob = RotatePasswordsPrepared['shards'][number];

/** The storage nodes of a shard accept the new passwords beside the present ones. */
export function acceptOnShard(prepared: RotatePasswordsPrepared, shard: ShardOfJob): Step<Services> {
  return {
    kind: 'step',
    key: shard.name,
    title: `let ${shard.name} accept the new passwords too`,
    deadlineMs: 2 * replicationMs,
    retry: restartRetry,
    async run(context) {
      const next = await accountsOf(context, prepared, 'next');
      const { access, primary, nodes } = await readShard(context.services, shardId(shard.id), context.signal);
      const change = (work: (session: SqlSession) => Promise<void>) =>
        access.mysql(primary, context.signal, work);
      for (const purpose of storagePurposes) await addOnce(context, primary, next[purpose], change);
      await untilAccepted(context, nodes, next);
      return null;
    },
    async undo(context) {
      const former = await accountsOf(context, prepared, 'former');
      const { access, primary } = await readShard(context.services, shardId(shard.id), context.signal);
      await access.mysql(primary, context.signal, async (session) => {
        for (const purpose of storagePurposes) await setOnlyPassword(session, former[purpose]);
      });
    },
  };
}

/** The metadata server accepts the new password of the compute nodes beside the present one. */
export function acceptOnMetadata(prepared: RotatePasswordsPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'metadata',
    title: 'let the metadata server accept the new password of the compute nodes too',
    deadlineMs: replicationMs,
    retry: restartRetry,
    async run(context) {
      const { services, signal } = context;
      const { database, metadataNodes } = services.catalog;
      const next = await accountsOf(context, prepared, 'next');
      const primary = await database.read((sql) => metadataNodes.primary(sql), signal);
      if (primary === undefined) throw new KlusterError('metadata', 'no metadata server is recorded');
      await addOnce(context, primary, next[metadataPurpose], (work) => database.define(work, signal));
      return null;
    },
    async undo(context) {
      const former = await accountsOf(context, prepared, 'former');
      await context.services.catalog.database.define(
        (session) => setOnlyPassword(session, former[metadataPurpose]),
        context.signal,
      );
    },
  };
}

async function addOnce(
  { signal }: Context,
  { hostaddr, port }: HostPort,
  login: RotatedAccounts['management'],
  change: (work: (session: SqlSession) => Promise<void>) => Promise<void>,
): Promise<void> {
  if (await acceptsPassword({ hostaddr, port, ...login }, signal)) return;
  await change((session) => addPassword(session, login));
}

/** Replicas get the change with the data. */
export async function untilAccepted(
  { signal }: Context,
  nodes: readonly HostPort[],
  { management }: Pick<RotatedAccounts, 'management'>,
): Promise<void> {
  for (const { hostaddr, port } of nodes) {
    await until(
      signal,
      replicationMs,
      `${colonAddress({ hostaddr, port })} to get the passwords`,
      async () =>
        (await acceptsPassword({ hostaddr, port, ...management }, signal)) ? true : 'it refuses the new ones',
    );
  }
}
