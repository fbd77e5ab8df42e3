import Type, { type Static } from 'typebox';
import { onCompute, servingComputeNode } from '../clusters/compute-session.ts';
import { clusterId, instanceId, shardId } from '../../../base/core/ids.ts';
import type { Json } from '../../../base/core/json.ts';
import { colonAddress, underscoreAddress } from '../../../base/core/model.ts';
import { until } from '../../../base/core/timing.ts';
import { quoteIdentifier } from '../../../base/engines/postgres/quote.ts';
import { pointOfNoReturn, serial, type Group, type Step, type StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { readClusterAccounts } from '../nodes/accounts.ts';
import { awaitRepairs } from '../nodes/await-repairs.ts';
import { readShard } from '../nodes/shard-now.ts';
import { DrillWrites, longestGap } from './drill-writes.ts';

/** The decisions of the job. */
export const drillPrepared = Type.Object({
  clusterId: Type.Integer(),
  shardId: Type.Integer(),
  shardName: Type.String(),
  primary: Type.Object({
    id: Type.Integer(),
    instanceId: Type.String(),
    hostaddr: Type.String(),
    port: Type.Integer(),
    agentPort: Type.Integer(),
  }),
});
type DrillPrepared = Static<typeof drillPrepared>;

/** What an application noticed. */
export const drillResult = Type.Object({
  /** `ip_port` */
  newPrimary: Type.String(),
  /** In ms; null if another manager took over during the drill. */
  outageMs: Type.Union([Type.Integer(), Type.Null()]),
  writes: Type.Integer(),
  /** Number of acknowledged writes that are missing. */
  lost: Type.Integer(),
});

export const stepPaths = { strike: 'failover_drill/strike' } as const;

type Context = StepContext<Services>;

const database = 'postgres';
/** Before and after the failover; enough to notice a pause. */
const writesNeeded = 50;
const failoverMs = 120_000;

export function drillPlan(prepared: DrillPrepared): Group<Services> {
  return serial('failover_drill', `kill the primary of ${prepared.shardName} while rows are written`, [
    strikeStep(prepared),
    pointOfNoReturn,
    restoreStep(prepared),
  ]);
}

const schemaOf = ({ jobId }: Context): string => quoteIdentifier(`kluster_drill_${String(jobId)}`);

function strikeStep(prepared: DrillPrepared): Step<Services> {
  const { primary } = prepared;
  return {
    kind: 'step',
    key: 'strike',
    title: `kill ${colonAddress(primary)}, and write until another node accepts writes`,
    deadlineMs: 300_000,
    retry: { attempts: 1, firstDelayMs: 0, maximumDelayMs: 0 },
    run: (context) => strike(context, prepared),
    undo: (context) => restore(context, prepared),
  };
}

async function strike(
  context: Context,
  { clusterId: id, shardId: shard, primary }: DrillPrepared,
): Promise<Json> {
  const { services, signal, faultPoint } = context;
  const agent = services.agents.of(primary);
  // Another manager may have killed it before this one took over.
  await agent.start(instanceId(primary.instanceId), { signal });
  const comp = await servingComputeNode(context, clusterId(id));
  const { compute_superuser: account } = await readClusterAccounts(services, comp.clusterId, signal);
  const schema = schemaOf(context);
  const table = `${schema}.writes`;
  await onCompute(context, comp, database, async (session) => {
    await session.query(`DROP SCHEMA IF EXISTS ${schema} CASCADE`);
    await session.query(`CREATE SCHEMA ${schema}`);
    await session.query(`CREATE TABLE ${table} (id bigint PRIMARY KEY) WITH (shard = ${String(shard)})`);
  });
  const { hostaddr, port } = comp;
  const application = new DrillWrites({ hostaddr, port, ...account, database }, table);
  const options = { signal, deadlineMs: failoverMs };
  const outageMs = await application.during(signal, async () => {
    await application.expect(writesNeeded, 0, options);
    if (!(await isPrimary(context, { shard, primary }))) return null;
    const began = performance.now();
    await agent.stop(instanceId(primary.instanceId), 'immediate', { signal });
    faultPoint('killed');
    const killed = performance.now();
    await awaitSuccessor(context, { shard, primary });
    // As after a real crash.
    await agent.start(instanceId(primary.instanceId), { signal });
    await application.expect(writesNeeded, killed, options);
    return longestGap(application.acknowledged, began);
  });
  const lost = await onCompute(context, comp, database, (session) => application.lost(session));
  const writes = application.acknowledged.length;
  const outage =
    outageMs === null
      ? 'the failover began before this manager led, so its duration is not known'
      : `writes stopped for ${String(outageMs)} ms`;
  await context.note(
    lost.length === 0
      ? `${outage}; all ${String(writes)} acknowledged rows are there`
      : `${String(lost.length)} of ${String(writes)} acknowledged rows are missing: ${lost.slice(0, 20).join(', ')}`,
  );
  const { primary: successor } = await readShard(services, shardId(shard), signal);
  return { newPrimary: underscoreAddress(successor), outageMs, writes, lost: lost.length };
}

interface Struck {
  readonly shard: number;
  readonly primary: DrillPrepared['primary'];
}

async function isPrimary({ services, signal }: Context, { shard, primary }: Struck): Promise<boolean> {
  return (await readShard(services, shardId(shard), signal)).primary.id === primary.id;
}

async function awaitSuccessor(context: Context, struck: Struck): Promise<void> {
  const { services, signal } = context;
  await until(signal, failoverMs, 'another node to become the primary', async () => {
    if (!(await isPrimary(context, struck))) return true;
    return services.shards.lastDiagnosis(shardId(struck.shard))?.reason ?? 'the shard was not checked yet';
  });
}

function restoreStep(prepared: DrillPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'restore',
    title: `wait until ${colonAddress(prepared.primary)} is a replica`,
    deadlineMs: 300_000,
    async run(context) {
      await restore(context, prepared);
      await awaitRepairs(context, { id: shardId(prepared.shardId), name: prepared.shardName });
      return null;
    },
  };
}

async function restore(context: Context, { clusterId: id, primary }: DrillPrepared): Promise<void> {
  const { services, signal } = context;
  await services.agents.of(primary).start(instanceId(primary.instanceId), { signal });
  const comp = await servingComputeNode(context, clusterId(id));
  await onCompute(context, comp, database, (session) =>
    session.query(`DROP SCHEMA IF EXISTS ${schemaOf(context)} CASCADE`),
  );
}
