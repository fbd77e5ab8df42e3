import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import { degradeTimeViolation } from '../degrade-time.ts';
import { comfortableNodes, nodesForMode } from '../placing/nodes-for-mode.ts';
import { wantedMysqlProxy } from '../clusters/proxy-settings.ts';
import type { CreateClusterParas } from './parameters.ts';
import { internalConnections, mostConnections } from '../../../base/core/limits.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

/** Rules between several parameters of create_cluster. */
export function crossFieldViolations(paras: CreateClusterParas): readonly Violation[] {
  return [
    nodesForMode(paras.ha_mode, paras.nodes, { code: 70_075, fewest: comfortableNodes }),
    fullsyncForNodes(paras),
    connectionsPerShard(paras),
    ...proxyRules(paras),
    degradeTimeViolation(paras),
  ].filter((violation) => violation !== undefined);
}

function fullsyncForNodes(paras: CreateClusterParas): Violation | undefined {
  const { ha_mode: mode, nodes, fullsync_level: level } = paras;
  if (mode === 'no_rep' || level === undefined) return undefined;
  if (level >= 1 && level < nodes) return undefined;
  const rule = `must be from 1 to nodes - 1 (${String(nodes - 1)})`;
  return parasViolation('fullsync_level', level, rule, 70_175);
}

export function connectionsPerShard({
  max_connections: clients,
  comps,
}: Pick<CreateClusterParas, 'max_connections' | 'comps'>): Violation | undefined {
  const most = Math.floor((mostConnections - internalConnections) / comps);
  if (clients === undefined || clients <= most) return undefined;
  const rule = `must be at most ${String(most)} with ${String(comps)} compute nodes, because each shard gets connections from all of them`;
  return parasViolation('max_connections', clients, rule, 70_079);
}

/** The longest name of a MySQL account. */
const longestMysqlUser = 32;

/** A proxy leads to one shard, and the account of the application is also one of MySQL. */
function proxyRules(paras: CreateClusterParas): readonly Violation[] {
  const proxy = wantedMysqlProxy(paras);
  if (proxy === undefined) return [];
  const { shards, computer_user: user = '' } = paras;
  const violations: Violation[] = [];
  if (shards > 1) {
    const rule = `must be 1 with ${proxy.parameter} 1, because a proxy leads to a single shard`;
    violations.push(parasViolation('shards', shards, rule, 70_073));
  }
  if (user.length > longestMysqlUser) {
    const rule = `must have at most ${String(longestMysqlUser)} characters with ${proxy.parameter} 1, because it is also a MySQL account`;
    violations.push(parasViolation('computer_user', user, rule, 70_005));
  }
  return violations;
}
