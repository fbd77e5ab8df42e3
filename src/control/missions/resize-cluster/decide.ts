import type { InstanceSize } from '../../../base/core/agent-protocol.ts';
import { connectionsForFiles, leastStorageConnections } from '../../../base/core/limits.ts';
import { mysqlSizes } from '../../../base/engines/mysql/profile.ts';
import { sizeWithoutRestart, type BufferPool } from '../../../base/engines/mysql/variables/buffer-pool.ts';
import { postgresSizes } from '../../../base/engines/postgres/configuration.ts';
import type { ServerSizes } from '../../../base/engines/settings.ts';
import type { NodeSizing } from '../placing/sizing.ts';
import type { Aspects } from './parameters.ts';
import type { ServerChange, SettingChange } from './prepared.ts';

/** What changes on one server. Pure. */

export interface Goal {
  readonly aspects: Aspects;
  readonly before: NodeSizing;
  readonly after: NodeSizing;
  /** Whether MySQL clients connect to the shard too. Their number is unknown, so its limit never falls. */
  readonly hasProxies: boolean;
}

/** A server as it runs, with the size that its agent knows. */
export interface Server extends ServerSizes {
  readonly size: InstanceSize;
}

export interface Decision extends ServerChange {
  /** Values that are higher than the job would set them, and stay. */
  readonly kept: readonly SettingChange[];
}

const setting = ({ values, persisted }: ServerSizes, name: string, to: number): SettingChange => ({
  name,
  from: values.get(name) ?? 0,
  to,
  persisted: persisted.get(name) ?? null,
});

const isChange = ({ from, to, persisted }: SettingChange): boolean => from !== to || persisted !== null;

/** Replaces members; undefined removes one. */
function withSizes(
  size: InstanceSize,
  sizes: { [Name in keyof InstanceSize]: number | undefined },
): InstanceSize {
  return Object.fromEntries(Object.entries({ ...size, ...sizes }).filter(([, value]) => value !== undefined));
}

export function decideStorage(server: Server, pool: BufferPool, goal: Goal): Decision {
  const { aspects, before, after, hasProxies } = goal;
  const { profile } = after;
  const { bufferPoolMb, redoMb } = after.storage;
  const maxConnections = possibleConnections(server, after);
  const had = mysqlSizes({ profile, ...server.size });
  const onlyRises = hasProxies || aspects.connections === 'repair';
  const needed = mysqlSizes({ profile, maxConnections }).max_connections;
  const setsLimit = aspects.connections !== null && !(onlyRises && had.max_connections >= needed);
  const size = withSizes(server.size, {
    ...(aspects.bufferPool && { bufferPoolMb, redoMb }),
    ...(setsLimit && { maxConnections }),
  });
  const wanted = mysqlSizes({ profile, ...size });
  const followers = (['innodb_redo_log_capacity', 'max_prepared_stmt_count'] as const)
    .filter((name) => wanted[name] !== had[name])
    .map((name) => setting(server, name, wanted[name]));
  const limit = setting(server, 'max_connections', wanted.max_connections);
  // add_comps persists the limit too, so this value says nothing about the wishes of an operator.
  const isDerived = !onlyRises && limit.from === before.storage.maxConnections;
  const stays = (one: SettingChange): boolean =>
    one === limit && onlyRises
      ? one.from >= needed
      : one.persisted !== null && one.from > one.to && !(one === limit && isDerived);
  const dependent = [...(aspects.connections === null ? [] : [limit]), ...followers];
  const online = sizeWithoutRestart(pool, wanted.innodb_buffer_pool_size);
  const own = setting(server, 'innodb_buffer_pool_size', online ?? wanted.innodb_buffer_pool_size);
  return {
    size: { before: server.size, after: size },
    settings: [...(aspects.bufferPool ? [own] : []), ...dependent.filter((one) => !stays(one))].filter(
      isChange,
    ),
    restarts: aspects.bufferPool && online === null,
    kept: dependent.filter((one) => stays(one) && one.persisted !== null && one.from > one.to),
  };
}

/** A server with few open files does without the room for further connections of each session. */
function possibleConnections({ values }: Server, { storage, clients }: Goal['after']): number | undefined {
  const possible = connectionsForFiles(values.get('open_files_limit') ?? Infinity);
  return storage.maxConnections === undefined
    ? undefined
    : Math.min(storage.maxConnections, Math.max(possible, leastStorageConnections(clients)));
}

export function decideCompute(server: Server, { aspects, after }: Goal): Decision {
  const { values, persisted } = server;
  const limit = values.get('max_connections') ?? 0;
  const lacksPrepared = (values.get('max_prepared_transactions') ?? 0) < limit;
  const repaired = aspects.connections === 'repair' && lacksPrepared;
  const size = withSizes(server.size, {
    ...(aspects.sharedBuffers && { sharedBuffersMb: after.compute.sharedBuffersMb }),
    ...(aspects.connections === 'set' && { maxConnections: after.compute.maxConnections }),
    // The restart also brings a value that has waited for it.
    ...(repaired && { maxConnections: Number(persisted.get('max_connections')) || limit }),
  });
  const wanted = postgresSizes({ profile: after.profile, ...size });
  const names: readonly (keyof typeof wanted)[] = [
    ...(aspects.connections === 'set' || repaired
      ? (['max_connections', 'max_prepared_transactions'] as const)
      : []),
    ...(aspects.sharedBuffers ? (['shared_buffers'] as const) : []),
    // Only a hint for the planner, so an operator's value stays.
    ...(aspects.sharedBuffers && !persisted.has('effective_cache_size')
      ? (['effective_cache_size'] as const)
      : []),
  ];
  const settings = names.map((name) => setting(server, name, wanted[name])).filter(isChange);
  return {
    size: { before: server.size, after: size },
    settings,
    restarts: settings.some(({ from, to }) => from !== to),
    kept: [],
  };
}
