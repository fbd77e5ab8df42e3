import { defineEngine } from '../engine-kind.ts';
import { findPostgresOfMajor, type PostgresInstallation } from '../installation/installation.ts';
import { Installed } from '../installed.ts';
import { findComputePostgres, installedExtension } from '../installation/postgres-extension.ts';
import { majorOf } from '../installation/postgres-installation.ts';
import { PostgresInstance } from './postgres-instance.ts';
import { postgresSpec } from './spec.ts';

export const postgresEngine = defineEngine({
  name: 'postgres',
  title: 'PostgreSQL',
  systemUser: 'kluster-compute',
  spec: postgresSpec,
  directories: ({ datadir }) => ({ datadir }),
  atPort: (spec, port) => ({ ...spec, port }),
  open(where) {
    const installed = new Installed(() => findComputePostgres(where));
    /** Existing compute nodes keep their major version when a newer one is installed. */
    const ofMajor = async (major: number): Promise<PostgresInstallation> => {
      const newest = await installed.find();
      return majorOf(newest) === major ? newest : findPostgresOfMajor(major, where);
    };
    return {
      installed,
      extension: async () => installedExtension(await installed.find()),
      instance: (input) =>
        new PostgresInstance({
          ...input,
          newest: () => installed.findAgain(),
          ofMajor,
          version: () => installed.version,
        }),
    };
  },
});
