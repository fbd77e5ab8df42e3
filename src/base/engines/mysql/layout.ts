import { join, dirname } from 'node:path';
import type { MysqlInstanceSpec } from './spec.ts';
import type { InstanceId } from '../../core/ids.ts';
import type { EngineUser } from '../../system/engine-user.ts';
import { makeOwnDirectory } from '../../system/file-tree.ts';
import { directoriesOutside, socketDirectory } from '../../system/socket-path.ts';

/** The directories of a storage node. The three base directories of the machine may be the same. */
export interface MysqlLayout {
  /** All directories that the instance owns. */
  readonly directories: readonly [string, ...string[]];
  /** Data directory of mysqld. Only files of the server are in it, because clone empties it. */
  readonly data: string;
  /** Binary and relay logs. */
  readonly binlog: string;
  /** mysqld creates `#innodb_redo` in it. */
  readonly redo: string;
  /** For sorts and binary log caches that do not fit in memory. */
  readonly temporary: string;
  readonly optionFile: string;
  readonly errorLog: string;
  readonly pidFile: string;
  readonly sockets: string;
  readonly socket: string;
}

/** Creates the directories inside the empty instance directories, except the data directory. */
export async function makePlaces(layout: MysqlLayout, user: EngineUser): Promise<void> {
  const { directories, data, binlog, redo, temporary, sockets } = layout;
  const own = directories.includes(sockets) ? [] : [sockets];
  const apart = redo === data ? [] : [redo];
  for (const directory of [binlog, ...apart, temporary, ...own]) await makeOwnDirectory(directory, user);
}

/** The layout of a server with everything below one directory, such as a copy of another server's data. */
export function layoutBelow(directory: string): MysqlLayout {
  const sockets = socketDirectory(directory);
  const data = join(directory, 'data');
  return {
    directories: [directory],
    data,
    binlog: join(directory, 'binlog'),
    // The copied server has its redo log there.
    redo: data,
    temporary: join(directory, 'tmp'),
    optionFile: join(directory, 'mysqld.cnf'),
    errorLog: join(directory, 'error.log'),
    pidFile: join(sockets, 'mysqld.pid'),
    sockets,
    socket: join(sockets, 'mysqld.sock'),
  };
}

export function mysqlLayout(id: InstanceId, spec: MysqlInstanceSpec): MysqlLayout {
  const home = join(spec.datadir, id);
  const logs = join(spec.logdir, id);
  const wal = join(spec.walLogDir, id);
  const sockets = socketDirectory(home);
  const others = [...new Set([logs, wal, ...directoriesOutside(home, sockets)])].filter(
    (directory) => directory !== home,
  );
  return {
    directories: [home, ...others],
    data: join(home, 'data'),
    binlog: join(logs, 'binlog'),
    redo: join(wal, 'redo'),
    temporary: join(home, 'tmp'),
    optionFile: join(home, 'mysqld.cnf'),
    errorLog: join(logs, 'error.log'),
    pidFile: join(sockets, 'mysqld.pid'),
    sockets,
    socket: join(sockets, 'mysqld.sock'),
  };
}

/** The logs that an operator can turn on, by their variables. */
export const queryLogs = ({ errorLog }: MysqlLayout) => ({
  slow_query_log_file: join(dirname(errorLog), 'slow.log'),
  general_log_file: join(dirname(errorLog), 'general.log'),
});
