import Type from 'typebox';
import { violationsError } from '../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../base/core/ids.ts';
import { choice, hostAddress, identifier, port, text } from '../../../base/core/parameters/fields.ts';
import { shownValue } from '../../../base/core/parameters/parse.ts';
import { readTableUse } from '../../../base/engines/mysql/table-use.ts';
import { defineImmediateJob } from '../../../control/jobs/immediate.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { answeringCompute } from '../../../control/queries/answering-compute.ts';
import { candidatesOf, type Candidate } from '../../../control/queries/tables/tables-to-move.ts';
import { takenTables } from '../../../control/queries/tables/taken-tables.ts';
import { readShardedTables } from '../../../base/engines/postgres/sharded-tables.ts';

const codes = { invalid: 70_027 };
const mostProposed = 3;
const policies = ['top_size', 'top_hit'] as const;

export const getExpandTableList = defineImmediateJob<Services>()({
  jobType: 'get_expand_table_list',
  aliases: [],
  touches: 'named clusters',
  summary: 'List the tables of a shard that are the best to move to another shard',
  paras: Type.Object({
    cluster_id: identifier({ description: 'The cluster.', codes: { invalid: 70_503 } }),
    shard_id: identifier({ description: 'The shard.', codes }),
    policy: Type.Optional(
      choice(policies, {
        description: 'top_size: the largest tables; top_hit: the most used tables. Default: top_size.',
        codes,
        example: 'top_size',
      }),
    ),
    compute_ip: Type.Optional(hostAddress({ description: 'Has no effect.', codes, example: '10.0.0.1' })),
    compute_port: Type.Optional(port({ description: 'Has no effect.', codes, example: '47001' })),
    compute_database: Type.Optional(
      text({ description: 'Only tables of this database.', codes, maxLength: 63, example: 'postgres' }),
    ),
  }),
  example: { cluster_id: '1', shard_id: '1', policy: 'top_size' },
  changes: false,
  async answer(services, { cluster_id: cluster, shard_id: id, policy = 'top_size', ...rest }, signal) {
    const record = await services.catalog.shardRecords.find(shardId(id), signal);
    const primary = record?.nodes.find(({ memberState }) => memberState === 'source');
    if (record?.cluster.id !== cluster || primary === undefined) {
      const rule = `must be the id of a shard of cluster ${String(cluster)}`;
      throw violationsError([{ field: 'paras.shard_id', value: shownValue(id), rule, code: codes.invalid }]);
    }
    const compute = await answeringCompute(services, record.cluster.id, signal);
    const [known, used, taken] = await Promise.all([
      readShardedTables(compute, signal, rest.compute_database),
      record.access.mysql(primary, signal, readTableUse),
      takenTables(services, { ...record, primary }, signal),
    ]);
    const { measure, candidates, leftOut } = candidatesOf(known, used, { shard: id, policy, taken });
    const proposed = candidates.slice(0, mostProposed);
    return {
      table_list: proposed.map(({ text: name }) => name).join(','),
      measured_by: measure,
      tables: proposed.map(described),
      left_out: leftOut.map(({ text: name, reason }) => ({ table: name, reason })),
    };
  },
});

const described = ({ text: name, use }: Candidate) => ({
  table: name,
  bytes: use.bytes,
  accesses: use.accesses,
});
