import { KlusterError } from '../../core/errors/kluster-error.ts';
import { defineEngine } from '../engine-kind.ts';
import {
  findEachMysql,
  findMysql,
  type FindOptions,
  type MysqlInstallation,
} from '../installation/installation.ts';
import { installationToRun } from '../installation/pinned-mysql.ts';
import { Installed } from '../installed.ts';
import type { ProxyKind } from '../proxy-kind.ts';
import { storageUser } from '../../system/engine-user.ts';
import { RouterInstance } from './router-instance.ts';
import { routerLayout, routerSpec, type RouterInstanceSpec } from './spec.ts';

const mysqlProxy: ProxyKind = {
  name: 'proxy',
  parameter: 'install_proxysql',
  purpose: 'for applications that use MySQL',
  remedy:
    'run `kluster setup` there. If it gets no MySQL Router, install a MySQL that has one, and register it with `kluster setup --mysql-from`',
  protocol: 'mysql',
  spec: (common, members): RouterInstanceSpec => ({
    ...common,
    engine: 'router',
    members: members.map(({ hostaddr, port }) => ({ hostaddr, port })),
  }),
};

/** MySQL Router comes with MySQL, but packages of distributions have it apart. @throws KlusterError engine_missing */
function requireRouter(mysql: MysqlInstallation): MysqlInstallation {
  for (const program of ['mysqlrouter', 'mysqlrouter_keyring']) mysql.command(program, []);
  return mysql;
}

function hasRouter(mysql: MysqlInstallation): boolean {
  try {
    requireRouter(mysql);
    return true;
  } catch (error) {
    if (error instanceof KlusterError) return false;
    throw error;
  }
}

const findEachRouter = async (where: FindOptions): Promise<readonly MysqlInstallation[]> =>
  (await findEachMysql(where)).filter(hasRouter);

/** @throws KlusterError engine_missing */
const findRouter = async (where: FindOptions): Promise<MysqlInstallation> =>
  (await findEachRouter(where))[0] ?? requireRouter(await findMysql(where));

export const routerEngine = defineEngine({
  name: 'router',
  title: 'MySQL Router',
  systemUser: storageUser,
  isOptional: true,
  proxy: mysqlProxy,
  spec: routerSpec,
  directories: ({ datadir }) => ({ datadir }),
  files(id, { datadir }) {
    const { log, configuration } = routerLayout(id, datadir);
    return { log, logFormat: 'lines', settings: [{ path: configuration, format: 'generated' }] };
  },
  atPort: (spec, port) => ({ ...spec, port }),
  open(where) {
    const installed = new Installed(
      () => findRouter(where),
      () => findEachRouter(where),
    );
    return {
      installed,
      instance: (input) =>
        new RouterInstance({
          ...input,
          async installation() {
            const pinned = input.pinned();
            const own = pinned === undefined ? undefined : installationToRun(pinned, await installed.all());
            // A proxy has no data that another version could harm.
            return own ?? installed.find();
          },
          installed: installed.all,
          version: () => installed.version,
        }),
    };
  },
});
