import Type from 'typebox';
import { Check } from 'typebox/value';
import type { ClusterId } from '../../../base/core/ids.ts';
import type { Shard } from '../../../base/core/model.ts';
import type { Catalog } from '../../catalog/catalog.ts';
import type { Sql } from '../../catalog/database/sql.ts';
import { unfinishedDecisions } from '../../catalog/jobs.ts';
import { outlivedInstances } from '../../catalog/nodes/outlived-instances.ts';

/** What add_comps has decided. */
const NewComps = Type.Object({ comps: Type.Array(Type.Object({ instanceId: Type.String() })) });

/** What add_nodes or add_shards has decided. */
const NewNodes = Type.Object({ shards: Type.Array(Type.Object({ instancePrefix: Type.String() })) });

/** What replace_machine has decided. The kind `shard` is the only node of a shard, which goes with it. */
const Replacement = Type.Object({
  servers: Type.Array(
    Type.Object({ instanceId: Type.String(), kind: Type.String(), hasSuccessor: Type.Boolean() }),
  ),
});

interface Server {
  readonly instanceId: string;
}

/** The servers that make a cluster look larger while jobs run: a job may still take them back, or is about to delete them. */
export interface PassingServers {
  readonly isPassing: (server: Server) => boolean;
  readonly hasPassingShard: (node: Server) => boolean;
}

export async function passingServers(sql: Sql): Promise<PassingServers> {
  const decided = async <Schema extends Type.TSchema>(jobType: string, schema: Schema) =>
    (await unfinishedDecisions(sql, jobType)).flatMap(({ id, prepared }) =>
      Check(schema, prepared) ? [{ id, prepared }] : [],
    );
  const replaced: Type.Static<typeof Replacement>['servers'] = [];
  for (const { id, prepared } of await decided('replace_machine', Replacement)) {
    const outlived = await outlivedInstances(sql, id);
    replaced.push(...prepared.servers.filter((one) => one.hasSuccessor || outlived.includes(one.instanceId)));
  }
  const comps = (await decided('add_comps', NewComps)).flatMap(({ prepared }) => prepared.comps);
  const nodes = (await decided('add_nodes', NewNodes)).flatMap(({ prepared }) => prepared.shards);
  const shards = (await decided('add_shards', NewNodes)).flatMap(({ prepared }) => prepared.shards);
  const among =
    (servers: readonly Server[], groups: readonly { readonly instancePrefix: string }[]) =>
    ({ instanceId }: Server): boolean =>
      servers.some((one) => one.instanceId === instanceId) ||
      groups.some(({ instancePrefix }) => instanceId.startsWith(`${instancePrefix}-`));
  return {
    isPassing: among([...comps, ...replaced.filter(({ kind }) => kind !== 'shard')], nodes),
    hasPassingShard: among(
      replaced.filter(({ kind }) => kind === 'shard'),
      shards,
    ),
  };
}

/** The shards that a file counts, in its order. */
export async function lastingShards(
  catalog: Catalog,
  sql: Sql,
  cluster: ClusterId,
  { hasPassingShard }: PassingServers,
): Promise<readonly Shard[]> {
  const passing = (await catalog.storageNodes.list(sql, { clusterId: cluster })).filter(hasPassingShard);
  return (await catalog.shards.listFull(sql, cluster)).filter(({ id }) =>
    passing.every(({ shardId }) => shardId !== id),
  );
}
