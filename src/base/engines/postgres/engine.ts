import { defineEngine } from '../engine-kind.ts';
import {
  findEachPostgres,
  findPostgresOfMajor,
  type PostgresInstallation,
} from '../installation/installation.ts';
import { Installed } from '../installed.ts';
import { findComputePostgres, installedExtension } from '../installation/postgres-extension.ts';
import { majorOf } from '../installation/postgres-installation.ts';
import { PostgresInstance } from './postgres-instance.ts';
import { postgresSpec } from './spec.ts';
import { alteredFile } from './altered-settings.ts';
import { postgresLayout } from './layout.ts';

export const postgresEngine = defineEngine({
  name: 'postgres',
  title: 'PostgreSQL',
  systemUser: 'kluster-compute',
  spec: postgresSpec,
  directories: ({ datadir }) => ({ datadir }),
  files(id, spec) {
    const { log, configuration, data } = postgresLayout(id, spec);
    const settings = [
      { path: configuration, format: 'generated' },
      { path: alteredFile(data), format: 'altered' },
    ] as const;
    return { log, logFormat: 'postgres', settings };
  },
  atPort: (spec, port) => ({ ...spec, port }),
  open(where) {
    const installed = new Installed(
      () => findComputePostgres(where),
      async () =>
        where.directory === undefined ? findEachPostgres('used') : [await findComputePostgres(where)],
    );
    /** Existing compute nodes keep their major version when a newer one is installed. */
    const ofMajor = async (major: number): Promise<PostgresInstallation> => {
      const newest = await installed.find();
      return majorOf(newest) === major ? newest : findPostgresOfMajor(major, where);
    };
    return {
      installed,
      extension: installedExtension,
      instance: (input) =>
        new PostgresInstance({
          ...input,
          forNewData() {
            const pinned = input.pinned();
            return pinned === undefined ? installed.find() : ofMajor(Number.parseInt(pinned, 10));
          },
          ofMajor,
          version: () => installed.version,
        }),
    };
  },
});
