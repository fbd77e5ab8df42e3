import { defineEngine } from '../engine-kind.ts';
import { storageUser } from '../../system/engine-user.ts';
import { findMysql } from '../installation/installation.ts';
import { Installed } from '../installed.ts';
import { MysqlInstance } from './mysql-instance.ts';
import { mysqlSpec } from './spec.ts';

export const mysqlEngine = defineEngine({
  name: 'mysql',
  title: 'MySQL',
  systemUser: storageUser,
  spec: mysqlSpec,
  directories: ({ datadir, logdir, walLogDir }) => ({ datadir, logdir, walLogDir }),
  atPort: (spec, port) => ({
    ...spec,
    port,
    groupReplicationPort: spec.groupReplicationPort + port - spec.port,
  }),
  open(where) {
    const installed = new Installed(() => findMysql(where));
    return {
      installed,
      instance: (input) =>
        new MysqlInstance({
          ...input,
          installation: () => installed.find(),
          version: () => installed.version,
        }),
    };
  },
});
