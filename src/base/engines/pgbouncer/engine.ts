import { defineEngine } from '../engine-kind.ts';
import { Installed } from '../installed.ts';
import { postgresEngine } from '../postgres/engine.ts';
import { findPgbouncer } from './installation.ts';
import { pooler } from './proxy-kind.ts';
import { PgbouncerInstance } from './pgbouncer-instance.ts';
import { pgbouncerLayout, pgbouncerSpec } from './spec.ts';

export const pgbouncerEngine = defineEngine({
  name: 'pgbouncer',
  title: 'PgBouncer',
  // It uses the socket of PostgreSQL, which only this user can open.
  systemUser: postgresEngine.systemUser,
  isOptional: true,
  proxy: pooler,
  spec: pgbouncerSpec,
  directories: ({ datadir }) => ({ datadir }),
  files(id, { datadir }) {
    const { log, configuration } = pgbouncerLayout(id, datadir);
    return { log, logFormat: 'lines', settings: [{ path: configuration, format: 'generated' }] };
  },
  atPort: (spec, port) => ({ ...spec, port }),
  open(where) {
    const installed = new Installed(() => findPgbouncer(where));
    return {
      installed,
      instance: (input) =>
        new PgbouncerInstance({
          ...input,
          installation: () => installed.find(),
          version: () => installed.version,
        }),
    };
  },
});
