import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import Type from 'typebox';
import Value from 'typebox/value';
import type { Account, DiskUse } from '../../../core/agent-protocol.ts';
import type { MysqlInstanceSpec } from '../spec.ts';
import { KlusterError } from '../../../core/errors/kluster-error.ts';
import type { InstanceId } from '../../../core/ids.ts';
import { generatePassword } from '../../../core/trust/seal.ts';
import type {
  CopyTrial,
  CopyWatch,
  DataCopies,
  DataCopy,
  DataFile,
  OpenedCopy,
  ReceivedCopy,
  UntestedCopy,
} from '../../engine.ts';
import { bootId } from '../../../system/process-identity.ts';
import { copyTree, filesBelow, makeOwnDirectory, makeTree, removeTree } from '../../../system/file-tree.ts';
import type { EngineUser, MysqlInstallation } from '../../installation/installation.ts';
import { installationForCopy } from '../../installation/pinned-mysql.ts';
import { readPlainFile } from '../../../system/plain-file.ts';
import { replaceFile } from '../../../system/replace-file.ts';
import { numberOf, type SqlSession, overAllTables } from '../../sql.ts';
import {
  bootstrapStatements,
  dropAccountStatements,
  dropOwnAccountStatements,
  privateAccountStatements,
  type DroppedAccounts,
} from '../accounts/accounts.ts';
import { dropForeignChannels, replicationChannel } from '../replication/channel.ts';
import { ClonePace } from '../clone-pace.ts';
import { requireSoundPages } from './damaged-pages.ts';
import { mysqlDialect } from '../dialect.ts';
import { diskUseOf } from './disk-use.ts';
import { recreateEmptyDatabases } from './empty-databases.ts';
import { groupChannel } from '../replication/group.ts';
import { executedGtids } from '../replication/gtid.ts';
import { LastCopy } from './last-copy.ts';
import { layoutBelow, makePlaces, type MysqlLayout } from '../layout.ts';
import { cloneLocally, endLocalClone } from '../local-clone.ts';
import { logsOnDisk, relayLogsOnDisk } from '../replication/logs-on-disk.ts';
import { withLocalMysql } from '../session/local-session.ts';
import { hasTrackingComponent, installTrackingStatements } from './page-tracking.ts';
import { withPrivateServer, type PrivateServer } from './private-server.ts';
import { sizesBesideNode } from '../profile.ts';
import { MysqlReceivedCopy } from '../received-copy.ts';
import { redoDirectory } from '../template.ts';
import type { LogSource } from '../../log-source.ts';

export interface MysqlCopiesInput {
  readonly id: InstanceId;
  readonly spec: MysqlInstanceSpec;
  readonly layout: MysqlLayout;
  readonly accounts: readonly Account[];
  readonly localPassword: string;
  readonly user: EngineUser;
  /** @throws KlusterError engine_missing */
  installation(): Promise<MysqlInstallation>;
  /** All versions of the machine, the newest first. */
  installed(): Promise<readonly MysqlInstallation[]>;
  pinned(): string | undefined;
}

const Facts = Type.Object({
  key: Type.String(),
  id: Type.String(),
  version: Type.String(),
  takenAt: Type.String(),
  gtids: Type.String(),
  /** See `bootId`. Copies of earlier versions have none, and are made again. */
  boot: Type.Optional(Type.String()),
});

type Conduct = Pick<PrivateServer, 'lifetime' | 'endsInOrder' | 'isPatient'>;

/** Copies of a storage node's data, made by the server itself (MySQL manual, "Cloning Data Locally"). */
export class MysqlCopies implements DataCopies {
  readonly logs: LogSource;
  readonly relayLogs: LogSource;
  readonly received: ReceivedCopy;
  readonly #input: MysqlCopiesInput;
  /** Beside the data, and deleted together with them. */
  readonly #directory: string;
  readonly #last: LastCopy;

  constructor(input: MysqlCopiesInput) {
    this.logs = logsOnDisk(input.layout);
    const channel = input.spec.groupName === undefined ? replicationChannel : groupChannel;
    this.relayLogs = relayLogsOnDisk(input.layout, channel);
    this.#input = input;
    this.#directory = join(input.layout.directories[0], 'copy');
    // A group clones its members without the manager.
    this.#last = new LastCopy(input.layout, input.spec.groupName === undefined);
    this.received = new MysqlReceivedCopy(input.layout, input.user, (copy, work, signal) =>
      this.#takeOver(copy, ({ session }) => work(session), 'services', signal),
    );
  }

  async take(
    key: string,
    { canWait, begins, report }: CopyWatch,
    signal: AbortSignal,
  ): Promise<UntestedCopy> {
    const found = await this.#found(key);
    if (found !== null) return { directory: found.directory, test: () => Promise.resolve(found) };
    const { user } = this.#input;
    const layout = layoutBelow(this.#directory);
    await this.#onServer(signal, endLocalClone);
    await this.remove();
    const bytes = await this.#onServer(signal, dataBytes);
    await begins(bytes + (await this.#onServer(signal, redoBytes)));
    await makeOwnDirectory(this.#directory, user);
    const pace = canWait ? new ClonePace(bytes) : null;
    const clone = { onServer: this.#onServer.bind(this), directory: layout.data, pace, report };
    const compared = await this.#last.compare(
      (work) => this.#onServer(signal, work),
      () => cloneLocally(clone, signal),
    );
    const takenAt = new Date().toISOString();
    await makePlaces(layout, user);
    const test = () => compared.test(layout.data, () => this.#test({ key, takenAt }, canWait, signal));
    return { directory: layout.data, unchanged: compared.unchanged, test };
  }

  async #test(
    taken: { readonly key: string; readonly takenAt: string },
    isPatient: boolean,
    signal: AbortSignal,
  ): Promise<DataCopy> {
    const layout = layoutBelow(this.#directory);
    const server = {
      ...(await this.#privateServer(layout, { lifetime: 'temporary', endsInOrder: true, isPatient })),
      statements: [],
      login: this.#management,
    };
    let gtids: string;
    try {
      gtids = await withPrivateServer(server, signal, executedGtids);
    } finally {
      // They may be outside of the node's directories, and would outlast its deletion.
      await removeTree(layout.sockets);
    }
    const { version } = server.installation;
    const facts = { ...taken, id: randomUUID(), version, gtids };
    await replaceFile(this.#factsFile, JSON.stringify({ ...facts, boot: await bootId() }));
    return { ...facts, directory: layout.data };
  }

  async remove(): Promise<void> {
    await removeTree(layoutBelow(this.#directory).sockets);
    await removeTree(this.#directory);
  }

  async forgetExpired(signal: AbortSignal): Promise<void> {
    await this.#last.forgetIfExpired((work) => this.#onServer(signal, work));
  }

  async ask<T>(work: (session: SqlSession) => Promise<T>, signal: AbortSignal): Promise<T> {
    return this.#onServer(signal, work);
  }

  async files(): Promise<readonly DataFile[]> {
    const { data, redo } = this.#input.layout;
    const found = async (root: string, below = ''): Promise<readonly DataFile[]> =>
      (await filesBelow(root, below)).map((one) => ({ ...one, file: join(root, one.path) }));
    const all = [...(await found(data)), ...(redo === data ? [] : await found(redo, redoDirectory))];
    return all.filter(({ path }) => !temporaryFiles.test(path));
  }

  async diskUse(): Promise<DiskUse> {
    return diskUseOf(this.#input.layout);
  }

  async install(
    fill: (directory: string) => Promise<void>,
    open: (engine: OpenedCopy) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { layout, user } = this.#input;
    await makePlaces(layout, user);
    await makeTree(layout.data, user, 'lasting', fill);
    const [from, to] = [join(layout.data, redoDirectory), join(layout.redo, redoDirectory)];
    await copyTree({ from, to, user, signal });
    await removeTree(from);
    await this.#takeOver(layout, open, 'all', signal);
  }

  /** Makes the data of another server fit for this instance. */
  async #takeOver(
    layout: MysqlLayout,
    open: (engine: OpenedCopy) => Promise<void>,
    dropped: DroppedAccounts,
    signal: AbortSignal,
  ): Promise<void> {
    const use = async (engine: OpenedCopy): Promise<void> => {
      await open(engine);
      await this.#replaceAccounts(engine.session, dropped);
    };
    const server = await this.#privateServer(layout, {
      lifetime: 'lasting',
      endsInOrder: true,
      isPatient: false,
    });
    await this.#open(server, use, signal);
  }

  async tryOut<T>(
    { purpose, version, isOwn, begins, fill, work }: CopyTrial<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const { layout, user } = this.#input;
    const own = isOwn ? this.#input.pinned() : undefined;
    const installation = installationForCopy(version, await this.#input.installed(), own);
    const isTest = purpose === 'test';
    const directory = join(layout.directories[0], isTest ? 'trial' : 'past');
    const trial = layoutBelow(directory);
    const remove = async (): Promise<void> => {
      await removeTree(trial.sockets);
      await removeTree(directory);
    };
    await remove();
    await begins();
    try {
      await makeOwnDirectory(directory, user);
      await makePlaces(trial, user);
      await makeTree(trial.data, user, 'temporary', fill);
      if (isTest) await requireSoundPages({ installation, data: trial.data, user }, signal);
      const conduct = { lifetime: 'temporary', endsInOrder: false, isPatient: isTest } as const;
      return await this.#open(await this.#privateServer(trial, conduct, installation), work, signal);
    } finally {
      await remove();
    }
  }

  async #open<T>(
    server: PrivateServer,
    work: (engine: OpenedCopy) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const { layout, user } = server;
    const lent = join(layout.directories[0], 'lent');
    return withPrivateServer(server, signal, async (session) => {
      await dropForeignChannels(session);
      await recreateEmptyDatabases(session);
      return work({
        session,
        async withFiles(fill, use) {
          try {
            return await use(lent, await makeTree(lent, user, 'temporary', fill));
          } finally {
            await removeTree(lent);
          }
        },
      });
    });
  }

  /** The copy keeps its accounts, because archived logs may change them. */
  async #privateServer(
    layout: MysqlLayout,
    conduct: Conduct,
    other?: MysqlInstallation,
  ): Promise<PrivateServer> {
    const { spec, user } = this.#input;
    const installation = other ?? (await this.#input.installation());
    const login = { user: 'kluster_private', password: generatePassword() };
    const { groupName: _, ...plain } = spec;
    const statements = privateAccountStatements(login);
    const isBeside = layout.data !== this.#input.layout.data;
    const sized = { ...plain, ...(isBeside && sizesBesideNode(spec)) };
    return { spec: sized, layout, ...conduct, installation, user, login, statements };
  }

  /** Data from another cluster get the accounts of this instance. */
  async #replaceAccounts(session: SqlSession, dropped: DroppedAccounts): Promise<void> {
    const { accounts, localPassword } = this.#input;
    const installation = await this.#input.installation();
    const components = (await hasTrackingComponent(session)) ? [] : installTrackingStatements(installation);
    const own = bootstrapStatements({
      accounts,
      localPassword,
      components,
      dialect: mysqlDialect(installation.version),
    });
    for (const statement of [...dropAccountStatements(dropped), ...own, ...dropOwnAccountStatements])
      await session.query(statement);
  }

  get #management(): Account {
    const account = this.#input.accounts.find(({ purpose }) => purpose === 'management');
    if (account !== undefined) return account;
    throw new KlusterError('agent_refused', `${this.#input.id} was made without an account for management`);
  }

  get #factsFile(): string {
    return join(this.#directory, 'copy.json');
  }

  /** The copy that an earlier call with this key has completed. After a crash of the machine it may be damaged. */
  async #found(key: string): Promise<DataCopy | null> {
    const text = await readPlainFile(this.#factsFile);
    if (text === null) return null;
    const facts = Value.Parse(Facts, JSON.parse(text));
    const isUsable = facts.key === key && facts.boot === (await bootId());
    return isUsable ? { ...facts, directory: layoutBelow(this.#directory).data } : null;
  }

  async #onServer<T>(signal: AbortSignal, work: (session: SqlSession) => Promise<T>): Promise<T> {
    const { socket } = this.#input.layout;
    return withLocalMysql({ socket, ...this.#management }, signal, work);
  }
}

/** Until its first start, a copy also has the redo log since the last checkpoint. */
export async function redoBytes(session: SqlSession): Promise<number> {
  const [row] = await session.query("SHOW GLOBAL STATUS LIKE 'Innodb_redo_log_logical_size'");
  return row === undefined ? 0 : Number(row['Value']);
}

/** Without the redo log, and without temporary tables, which are not copied. */
export async function dataBytes(
  session: SqlSession,
  limit: { readonly timeoutMs?: number } = overAllTables,
): Promise<number> {
  const [row] = await session.rows(
    "SELECT SUM(FILE_SIZE) AS bytes FROM information_schema.INNODB_TABLESPACES WHERE NAME <> 'innodb_temporary'",
    [],
    limit,
  );
  return row === undefined ? 0 : numberOf(row, 'bytes');
}

/**
 * Files that the server creates again or that are specific to one server. A restored server must not have
 * them.
 */
const personalFiles =
  /^(auto\.cnf|mysqld-auto\.cnf|ibtmp1|ib_buffer_pool|#innodb_(temp\/.*|redo\/.*_tmp)|#ib_.*\.b?dblwr|.*\.pem)$/;

/**
 * Files without which another server can open the data of a stopped one. It needs the doublewrite files if the
 * former server has crashed.
 */
const temporaryFiles = /^(auto\.cnf|mysqld-auto\.cnf|ibtmp1|(#innodb_temp|#ib_archive|#meb)\/.*|.*\.pem)$/;

/** The files of a copy that belong in a backup. */
export async function filesOfCopy(directory: string): ReturnType<typeof filesBelow> {
  return (await filesBelow(directory)).filter(({ path }) => !personalFiles.test(path));
}
