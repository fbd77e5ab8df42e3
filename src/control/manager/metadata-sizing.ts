import { withDeadline } from '../../base/core/abort.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { metadataShardId } from '../../base/core/ids.ts';
import { type Fleet, metadataVariables } from '../../base/core/metadata-size.ts';
import { quoteOption } from '../../base/engines/mysql/session/quote.ts';
import { raiseVariable } from '../../base/engines/mysql/variables/variables.ts';
import { type SqlSession, textOf } from '../../base/engines/sql.ts';
import { fleetSize } from '../catalog/inspection.ts';
import { raiseMetadataMemory } from '../catalog/nodes/node-sizes.ts';
import { type MysqlServer, machineRoomOf, metadataServers, onServer } from '../ha/observe/mysql-servers.ts';
import type { Services } from '../jobs/services.ts';
import { nodeSizing } from '../missions/placing/sizing.ts';
import type { TermContext } from './feature.ts';
import { repeatOnChanges } from './repeat-in-term.ts';

const intervalMs = 30_000;
/** In ms; a server may have been rebuilt meanwhile. */
const againMs = 3_600_000;
const deadlineMs = 300_000;

/** Enlarges the metadata servers while they run, as the fleet grows. It never lowers a value. */
export function startMetadataSizing({ services, resources }: TermContext): void {
  let done = { state: '', until: 0 };
  const work = async (signal: AbortSignal): Promise<boolean> => {
    const fleet = await services.catalog.database.peek(fleetSize, signal);
    const wanted = metadataVariables(fleet, Infinity);
    if (wanted === null) return false;
    const servers = await metadataServers(services, signal);
    const state = JSON.stringify([wanted, servers]);
    if (state === done.state && performance.now() < done.until) return false;
    const results = await Promise.allSettled(
      servers.map((server) =>
        withDeadline(deadlineMs, signal, (bounded) => enlarge(services, server, fleet, bounded)),
      ),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    done = { state, until: performance.now() + againMs };
    return false;
  };
  repeatOnChanges(services, { name: 'sizing of the metadata servers', intervalMs, work }, resources);
}

async function enlarge(
  services: Services,
  server: MysqlServer,
  fleet: Fleet,
  signal: AbortSignal,
): Promise<void> {
  const machine = await machineRoomOf(services, server, signal);
  if (machine === undefined)
    throw new KlusterError('agent_unreachable', `the memory of ${server.hostaddr} is unknown`);
  const wanted = metadataVariables(fleet, machine.totalMemoryMb);
  if (wanted === null) return;
  const poolMb = wanted.innodb_buffer_pool_size / 2 ** 20;
  const { memoryMb } = nodeSizing({ dbcfg: true, comps: 1, innodb_size: poolMb }).storage;
  await services.catalog.database.write((sql) => raiseMetadataMemory(sql, server, memoryMb), signal);
  await onServer(services, server, signal, async ({ session }) => {
    const { replica_parallel_workers: appliers, ...sizes } = wanted;
    for (const [name, value] of Object.entries(sizes)) await raiseVariable(session, name, value);
    // A single applier is an operator's choice of order, and not of size.
    if ((await session.query('SELECT 1 FROM DUAL WHERE @@replica_parallel_workers > 1')).length > 0)
      await raiseVariable(session, 'replica_parallel_workers', appliers);
    if (server.agentPort === null) return;
    await services.shards.alone(metadataShardId, () => useAllAppliers(session));
  });
}

/** A running replica keeps the number of its appliers. It still receives and acknowledges while they restart. */
async function useAllAppliers(session: SqlSession): Promise<void> {
  const channels = await session.query(
    `SELECT CHANNEL_NAME AS name FROM performance_schema.replication_applier_status_by_worker
      WHERE SERVICE_STATE = 'ON' GROUP BY CHANNEL_NAME HAVING COUNT(*) < @@replica_parallel_workers`,
  );
  for (const row of channels)
    for (const verb of ['STOP', 'START'])
      await session.query(`${verb} REPLICA SQL_THREAD FOR CHANNEL ${quoteOption(textOf(row, 'name'))}`, {
        timeoutMs: deadlineMs,
      });
}
