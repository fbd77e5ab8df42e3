import Type from 'typebox';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { addPurgedGtids, executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import { makeReadOnly } from '../../../../base/engines/mysql/replication/read-only.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { copyVariables, variablesOf } from '../../../../control/missions/nodes/copy-variables.ts';
import { answerOf } from '../../../../control/missions/nodes/held-by-others.ts';
import type { ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { defineSideNote } from '../../../../base/core/pairs/side.ts';
import { OwnTables, readOwnTables, restoreOwnTables } from '../../engines/mysql/own-tables.ts';
import { readNote, writeNote } from '../pair/sides.ts';

/** What a shard keeps when its data are replaced. It outlasts a job that fails in between. */
const Former = Type.Object({
  /**
   * Its backups have these transactions. A restore must not repeat them on an image of the new data, and a group must not
   * use their numbers again.
   */
  gtids: Type.String(),
  /** Those of `set_variable`. */
  variables: Type.Record(Type.String(), Type.String()),
  tables: Type.Union([OwnTables, Type.Null()]),
});

const noteOf = ({ shard }: ShardNow) => defineSideNote(`former-data-${String(shard.id)}`, Former);

/** Ends all writes to a shard that is out of service, and stores what it must keep. Can be repeated. */
export async function rememberFormerData(context: Context, now: ShardNow): Promise<void> {
  const { signal } = context;
  const { access, cluster, nodes, primary } = now;
  const before = await readNote(context, cluster.id, noteOf(now));
  const ask = <T>(node: ShardNow['primary'], work: (session: SqlSession) => Promise<T>): Promise<T | null> =>
    answerOf(signal, () => access.mysql(node, signal, work));
  await ask(primary, makeReadOnly);
  const executed = await Promise.all(nodes.map((node) => ask(node, executedGtids)));
  const gtids = GtidSet.parse([before?.gtids, ...executed].filter(Boolean).join(',')).toString();
  const variables = { ...before?.variables, ...(await ask(primary, variablesOf)) };
  const tables = before?.tables ?? (await ask(primary, readOwnTables));
  await writeNote(context, cluster.id, noteOf(now), { gtids, variables, tables });
}

/** For the primary with its new data, before the replicas are cloned from it. Can be repeated. */
export async function inheritFormerData(context: Context, now: ShardNow): Promise<void> {
  const former = await readNote(context, now.cluster.id, noteOf(now));
  if (former === undefined) return;
  await now.access.mysql(now.primary, context.signal, async (session) => {
    const missing = GtidSet.parse(former.gtids).subtract(GtidSet.parse(await executedGtids(session)));
    if (!missing.isEmpty) await addPurgedGtids(session, missing.toString());
  });
  await copyVariables(context, now, now.primary, former.variables);
}

/** For the primary when it accepts writes. Can be repeated. */
export async function inheritFormerTables(context: Context, now: ShardNow): Promise<void> {
  const { access, cluster, nodes, primary } = now;
  const { tables = null } = (await readNote(context, cluster.id, noteOf(now))) ?? {};
  if (tables !== null)
    await access.mysql(primary, context.signal, (session) =>
      restoreOwnTables(session, tables, { members: nodes, primary }),
    );
  await writeNote(context, cluster.id, noteOf(now), undefined);
}
