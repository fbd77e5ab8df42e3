import Type from 'typebox';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { colonAddress, isInUse } from '../../base/core/model.ts';
import { identifier } from '../../base/core/parameters/fields.ts';
import { removeRelayLoss } from '../../base/engines/mysql/replication/relay-loss.ts';
import { readShardContext } from '../ha/act/shard-context.ts';
import { answered, mayHaveLost } from '../ha/observe/evidence.ts';
import { observeNode } from '../ha/observe/observe-node.ts';
import { defineImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';
import { requireCluster, requireShard } from './shard-parameters.ts';

const acceptParas = Type.Object({
  cluster_id: identifier({ description: 'Id of the cluster.', codes: { invalid: 70_025 } }),
  shard_id: identifier({
    description: 'Id of the shard whose primary is lost for ever.',
    codes: { invalid: 70_024 },
  }),
});

/**
 * Lets replicas count in a failover although they may have lost acknowledged transactions. The failover itself is the usual
 * one, so all its other conditions stay, and the old primary is fenced.
 */
export const acceptLostWrites = defineImmediateJob<Services>()({
  jobType: 'accept_lost_writes',
  aliases: [],
  touches: 'named clusters',
  summary: 'Allow a failover after a power failure, although the last writes may be lost',
  paras: acceptParas,
  example: { cluster_id: '1', shard_id: '1' },
  changes: true,
  async answer({ catalog }, paras, signal) {
    const { id } = await catalog.database.read(async (sql) => {
      const cluster = await requireCluster(catalog, sql, paras.cluster_id);
      return requireShard(catalog, sql, { cluster, id: paras.shard_id });
    }, signal);
    const { access, cluster, shard, nodes } = await readShardContext(catalog, id, signal);
    const present = answered(
      await Promise.all(
        nodes
          .filter(isInUse)
          .map((node) => observeNode(access, node, { ...cluster, isPlanned: true }, signal)),
      ),
    );
    const primary = present.find(({ node }) => node.memberState === 'source');
    if (primary !== undefined) {
      const why = `the primary ${colonAddress(primary.node)} answers, so no write of ${shard.name} has to be given up`;
      throw new KlusterError('switchover_refused', why);
    }
    const doubtful = present.filter(mayHaveLost);
    if (doubtful.length === 0) {
      const why = `no running replica of ${shard.name} has lost writes: kluster status says why it does not fail over`;
      throw new KlusterError('switchover_refused', why);
    }
    for (const { node, answer } of doubtful) {
      const mark = answer.relayLoss;
      if (mark !== null) await access.mysql(node, signal, (session) => removeRelayLoss(session, mark));
    }
    return { replicas: doubtful.map(({ node }) => colonAddress(node)).join(',') };
  },
});
