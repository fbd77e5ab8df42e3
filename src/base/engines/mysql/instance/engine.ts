import { defineEngine } from '../../engine-kind.ts';
import { storageUser } from '../../../system/engine-user.ts';
import { findEachMysql, findEachUnconfinedMysql, findMysql } from '../../installation/installation.ts';
import { installationToRun, notInstalled } from '../../installation/pinned-mysql.ts';
import { Installed } from '../../installed.ts';
import { MysqlInstance } from './mysql-instance.ts';
import { mysqlSpec } from '../spec.ts';
import { mysqlLayout } from '../layout.ts';
import { persistedFile } from '../variables/persisted-variables.ts';

export const mysqlEngine = defineEngine({
  name: 'mysql',
  title: 'MySQL',
  systemUser: storageUser,
  spec: mysqlSpec,
  directories: ({ datadir, logdir, walLogDir }) => ({ datadir, logdir, walLogDir }),
  files(id, spec) {
    const { errorLog, optionFile, data } = mysqlLayout(id, spec);
    const settings = [
      { path: optionFile, format: 'generated' },
      { path: persistedFile(data), format: 'persisted' },
    ] as const;
    return { log: errorLog, logFormat: 'mysql', settings };
  },
  atPort: (spec, port) => ({
    ...spec,
    port,
    groupReplicationPort: spec.groupReplicationPort + port - spec.port,
  }),
  open(where) {
    const installed = new Installed(
      () => findMysql(where),
      () => findEachMysql(where),
      () => findEachUnconfinedMysql(where),
    );
    return {
      installed,
      instance: (input) =>
        new MysqlInstance({
          ...input,
          async installation() {
            const pinned = input.pinned();
            if (pinned === undefined) return installed.find();
            const all = await installed.all();
            const found = installationToRun(pinned, all);
            if (found === undefined) throw notInstalled('MySQL', pinned, all);
            return found;
          },
          installed: installed.all,
          version: () => installed.version,
        }),
    };
  },
});
