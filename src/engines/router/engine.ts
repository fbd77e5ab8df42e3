import { defineEngine } from '../engine-kind.ts';
import { findMysql, type FindOptions, type MysqlInstallation } from '../installation/installation.ts';
import { Installed } from '../installed.ts';
import type { ProxyKind } from '../proxy-kind.ts';
import { storageUser } from '../../system/engine-user.ts';
import { RouterInstance } from './router-instance.ts';
import { routerSpec, type RouterInstanceSpec } from './spec.ts';

const mysqlProxy: ProxyKind = {
  name: 'proxy',
  parameter: 'install_proxysql',
  purpose: 'for applications that use MySQL',
  remedy: 'run `kluster setup` there, or install the package mysql-router',
  protocol: 'mysql',
  spec: (common, members): RouterInstanceSpec => ({
    ...common,
    engine: 'router',
    members: members.map(({ hostaddr, port }) => ({ hostaddr, port })),
  }),
};

/** MySQL Router comes with MySQL, but packages of distributions have it apart. @throws KlusterError engine_missing */
async function findRouter(where: FindOptions): Promise<MysqlInstallation> {
  const mysql = await findMysql(where);
  for (const program of ['mysqlrouter', 'mysqlrouter_keyring']) mysql.command(program, []);
  return mysql;
}

export const routerEngine = defineEngine({
  name: 'router',
  title: 'MySQL Router',
  systemUser: storageUser,
  proxy: mysqlProxy,
  spec: routerSpec,
  directories: ({ datadir }) => ({ datadir }),
  atPort: (spec, port) => ({ ...spec, port }),
  open(where) {
    const installed = new Installed(() => findRouter(where));
    return {
      installed,
      instance: (input) =>
        new RouterInstance({
          ...input,
          installation: () => installed.find(),
          version: () => installed.version,
        }),
    };
  },
});
