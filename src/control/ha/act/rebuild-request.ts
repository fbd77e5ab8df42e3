import { createHash } from 'node:crypto';
import { jobsAgainstRebuild } from '../../catalog/jobs.ts';
import type { RebuildAction, RebuildCandidate } from '../diagnose/diagnosis.ts';
import type { RepairContext } from './repair-context.ts';
import { shardOfJob } from '../../jobs/job-shard.ts';

/** User name of the jobs that the health loop submits. */
const userName = 'kluster';
/** In ms; minimum time between two rebuilds of a node for the same cause. Shorter when writes are blocked. */
const periodMs = 30 * 60_000;
const urgentPeriodMs = 60_000;

/**
 * Submits a job that rebuilds a node, unless another job works on its shard, because that job may have
 * caused the fault. The idempotency key allows one rebuild per cause and period, even if several checks or
 * managers find the fault. If the rebuild of a node did not help within the period, the next candidate is
 * rebuilt.
 */
export async function requestRebuild(
  context: RepairContext,
  { others, urgent, ...first }: RebuildAction,
  signal: AbortSignal,
): Promise<void> {
  const { catalog, cluster, shard, canRebuild } = context;
  if (!canRebuild) return;
  const lock = `cluster:${String(cluster.id)}`;
  const period = Math.floor(Date.now() / (urgent ? urgentPeriodMs : periodMs));
  for (const candidate of [first, ...others]) {
    const jobs = await catalog.database.read((sql) => jobsAgainstRebuild(sql, lock), signal);
    if (jobs.some(({ paras, locks }) => (shardOfJob(paras, locks) ?? shard.id) === shard.id)) return;
    await request(context, candidate, `${urgent ? 'urgent:' : ''}${String(period)}`);
  }
}

async function request(
  { submit, shard, cluster }: RepairContext,
  { node, cause }: RebuildCandidate,
  period: string,
): Promise<void> {
  const { hostaddr, port } = node;
  const paras = {
    cluster_id: String(cluster.id),
    shard_id: String(shard.id),
    rb_nodes: [{ hostaddr, port: String(port), need_backup: '0' }],
    allow_pull_from_master: '1',
  };
  const digest = createHash('sha256').update(cause).digest('hex').slice(0, 16);
  await submit({
    jobType: 'rebuild_node',
    paras,
    request: { job_type: 'rebuild_node', user_name: userName, paras },
    userName,
    idempotencyKey: `health:rebuild:${String(node.id)}:${digest}:${period}`,
  });
}
