import { randomInt } from 'node:crypto';
import Type, { type Static } from 'typebox';
import { onCompute, servingComputeNode } from '../../../../control/missions/clusters/compute-session.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { pause } from '../../../../base/core/timing.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { DrillWrites, missingRows } from '../../../../control/missions/failover-drill/drill-writes.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import type { Scope } from '../pair/sides.ts';

export const drillDatabase = 'postgres';
export const drillSchema = (job: number): string => quoteIdentifier(`kluster_standby_drill_${String(job)}`);

const Order = Type.Object({
  /** The drill, by its id at the site of the primary. */
  job: Type.Integer(),
  /** Given: which of these rows are missing? Otherwise rows are written for a moment. */
  wanted: Type.Optional(Type.Array(Type.Integer())),
});
export type RowsOrder = Static<typeof Order>;

const Answer = Type.Object({
  /** The missing rows, or those that were acknowledged. */
  ids: Type.Array(Type.Integer()),
  /** Why the last write that failed did so. */
  failure: Type.String(),
});
export type RowsAnswer = Static<typeof Answer>;

/** In ms. */
const writingMs = 500;
const firstWriteMs = 10_000;
/** Each call takes its ids from a random range, so that no two calls need to agree. */
const idsOfCall = 4096;

/** Does what an application would do on a cluster of the pair. */
export async function drillRows(
  scope: Scope,
  cluster: ClusterId,
  { job, wanted }: RowsOrder,
): Promise<RowsAnswer> {
  const { services, signal } = scope;
  const table = `${drillSchema(job)}.writes`;
  const comp = await servingComputeNode(scope, cluster);
  if (wanted !== undefined) {
    const ids = await onCompute(scope, comp, drillDatabase, (session) => missingRows(session, table, wanted));
    return { ids: [...ids], failure: '' };
  }
  const { compute_superuser: account } = await readClusterAccounts(services, cluster, signal);
  const address = { hostaddr: comp.hostaddr, port: comp.port, ...account, database: drillDatabase };
  const application = new DrillWrites(address, table, {
    firstId: randomInt(2 ** 40) * idsOfCall,
    // Many new sessions would slow down the switch that refuses their writes.
    afterFailureMs: writingMs,
  });
  await application.during(signal, async () => {
    // On a busy machine the first write alone can take longer.
    const end = performance.now() + firstWriteMs;
    do await pause(writingMs, signal);
    while (!application.hasTried && performance.now() < end);
  });
  return { ids: application.acknowledged.map(({ id }) => id), failure: application.failure };
}

export const drillRowsCall = definePeerCall({
  name: 'drill-rows',
  change: 'write or check the rows of a drill',
  request: Order,
  answer: Answer,
  deadlineMs: 30_000,
});

export const drillRowsHandler = definePeerHandler(drillRowsCall, (scope, order) =>
  drillRows(scope, scope.side.cluster, order),
);
