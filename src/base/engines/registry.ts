import type { EngineKind } from './engine-kind.ts';
import { mysqlEngine } from './mysql/instance/engine.ts';
import { pgbouncerEngine } from './pgbouncer/engine.ts';
import { postgresEngine } from './postgres/engine.ts';
import { routerEngine } from './router/engine.ts';

/**
 * All engines that agents run, in the order in which they are stopped: clients before their servers, so that
 * nobody writes to a server that shuts down.
 */
export const engineKinds: readonly EngineKind[] = [
  routerEngine,
  pgbouncerEngine,
  postgresEngine,
  mysqlEngine,
];
