import { poolSize } from '../../core/limits.ts';
import type { ProxyKind } from '../proxy-kind.ts';
import type { PgbouncerInstanceSpec } from './spec.ts';

export const pooler: ProxyKind = {
  name: 'pooler',
  parameter: 'install_pooler',
  purpose: 'for applications that open many connections',
  remedy: 'run `kluster setup` there, which installs it or says how to',
  hasMetrics: true,
  protocol: 'postgres',
  spec: (common, { instanceId, port, maxConnections }): PgbouncerInstanceSpec => ({
    ...common,
    engine: 'pgbouncer',
    server: { instanceId, port },
    poolSize: poolSize(maxConnections),
  }),
};
