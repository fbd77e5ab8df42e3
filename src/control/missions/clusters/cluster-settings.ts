import Type from 'typebox';
import { defaultClients, profileOf } from '../placing/sizing.ts';
import { proxyParameters, proxySettings } from './proxy-settings.ts';

const limitMode = Type.Union([Type.Literal('quota'), Type.Literal('share')]);

/**
 * The settings of a cluster from its memo, as it was created or resized. Nodes that are added later get the same
 * settings.
 */
export const clusterSettingsSchema = Type.Object({
  dbcfg: Type.Boolean(),
  cpu_limit_mode: limitMode,
  innodb_size: Type.Optional(Type.Integer()),
  max_connections: Type.Optional(Type.Integer()),
  /** The clients that single compute nodes accept above `max_connections`, together. It is not in the memo. */
  extra_clients: Type.Optional(Type.Integer()),
  shared_buffers: Type.Optional(Type.Integer()),
  cpu_cores: Type.Optional(Type.Number()),
  /** Only if compute nodes have another limit than storage nodes. 0: no limit. */
  comp_cpu_cores: Type.Optional(Type.Number()),
  comp_cpu_limit_mode: Type.Optional(limitMode),
  data_storage_MB: Type.Optional(Type.Integer()),
  log_storage_MB: Type.Optional(Type.Integer()),
  max_storage_size: Type.Optional(Type.Integer()),
  /** Acknowledgements per commit; absent without replication. */
  fullsync_level: Type.Optional(Type.Integer()),
  ...proxyParameters,
});

export type ClusterSettings = Type.Static<typeof clusterSettingsSchema>;

const sizes = ['innodb_size', 'shared_buffers', 'max_connections', 'cpu_cores', 'comp_cpu_cores'] as const;

const numbers = [
  ...sizes,
  'data_storage_MB',
  'log_storage_MB',
  'max_storage_size',
  'fullsync_level',
] as const satisfies readonly (keyof ClusterSettings)[];

export function clusterSettings(memo: Readonly<Record<string, string>>): ClusterSettings {
  const known = numbers.flatMap((key) => {
    const text = memo[key] ?? '';
    return (key.endsWith('cpu_cores') ? /^\d{1,4}(\.\d+)?$/ : /^\d{1,15}$/).test(text)
      ? [[key, Number(text)] as const]
      : [];
  });
  const ownMode = memo['comp_cpu_limit_mode'];
  return {
    dbcfg: memo['dbcfg'] === '1',
    cpu_limit_mode: memo['cpu_limit_mode'] === 'share' ? 'share' : 'quota',
    ...((ownMode === 'quota' || ownMode === 'share') && { comp_cpu_limit_mode: ownMode }),
    ...proxySettings(memo),
    ...(Object.fromEntries(known) satisfies Partial<Record<string, number>>),
  };
}

/** The keys of the memo that a resize changes. */
export function sizeMemo(settings: ClusterSettings): Record<string, string> {
  const keys = [...sizes, 'cpu_limit_mode', 'comp_cpu_limit_mode'] as const;
  return Object.fromEntries(keys.map((key) => [key, String(settings[key] ?? '')]));
}

/** @param limits the clients that each compute node accepts */
export function withClientLimits(given: ClusterSettings, limits: readonly number[]): ClusterSettings {
  const { extra_clients: _, ...settings } = given;
  const each = settings.max_connections ?? defaultClients(profileOf(settings));
  const extra = limits.reduce((sum, limit) => sum + Math.max(0, limit - each), 0);
  return extra === 0 ? settings : { ...settings, extra_clients: extra };
}
