import { constants } from 'node:fs';
import { lstat, readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { SavedFiles, SavedTransactions, SaveTransactionsRequest } from '../../../core/agent-protocol.ts';
import { hasCode, unlessMissing } from '../../../core/errors/has-code.ts';
import { errorText } from '../../../core/errors/kluster-error.ts';
import { GtidSet } from '../../../core/gtid-set.ts';
import type { InstanceId } from '../../../core/ids.ts';
import { makeOwnDirectory, syncDirectory } from '../../../system/file-tree.ts';
import type { EngineUser, MysqlInstallation } from '../../installation/installation.ts';
import { copyBytes, moveFile, openLog, removeFiles, withPlainFile } from '../../../system/plain-file.ts';
import { runProgram } from '../../../system/run-program.ts';
import { tidyLogText } from './tidy-log-text.ts';

interface LogPlace {
  readonly id: InstanceId;
  /** The machine's directory for logs. It stays when the instance is deleted. */
  readonly logdir: string;
  /** The directory for binary and relay logs of the instance. */
  readonly binlog: string;
  readonly installation: MysqlInstallation;
  readonly user: EngineUser;
}

/** Directory below the machine's log directory. Kluster never deletes these files: the doctor names them. */
const savedDirectory = 'saved-transactions';
const deadlineMs = 3_000_000;

const kinds = [
  { suffix: '', pattern: /^binlog\.\d+$/ },
  // Received transactions that may not have been applied.
  { suffix: '-relay', pattern: /^relay.*\.\d+$/ },
] as const;

/**
 * Writes all transactions in the node's binary and relay logs that are not in `known` to files for the
 * `mysql` client. Reads the logs from disk, so the server need not run. A file gets its final name only when
 * it is complete.
 * @throws KlusterError instance_start_failed when a log other than the last one cannot be read
 */
export async function saveTransactions(
  place: LogPlace,
  { operationKey, known, hasEndedBranches = false }: SaveTransactionsRequest,
): Promise<SavedTransactions> {
  let lacking = GtidSet.parse(known);
  let saved = GtidSet.empty;
  const files: string[] = [];
  const torn: string[] = [];
  for (const { suffix, pattern } of kinds) {
    const file = join(place.logdir, savedDirectory, `${place.id}.${operationKey}${suffix}.sql`);
    if (!(await exists(file))) {
      const logs = await logsOf(place.binlog, pattern);
      const reason = await decode(place, { logs, known: lacking, file }, hasEndedBranches && saved.isEmpty);
      if (reason !== null) torn.push(reason);
    }
    const found = await gtidsIn(file);
    if (!found.isEmpty) files.push(file);
    saved = saved.union(found);
    lacking = lacking.union(found);
  }
  return { files, gtids: saved.toString(), torn: torn.length === 0 ? null : torn.join('; ') };
}

const namesShown = 5;

/** What is saved below these base directories. */
export async function savedFiles(bases: readonly string[]): Promise<readonly SavedFiles[]> {
  const found: SavedFiles[] = [];
  for (const directory of new Set(bases.map((base) => join(base, savedDirectory)))) {
    const entry = await lstat(directory).catch((error: unknown) => {
      if (hasCode(error, 'ENOENT', 'ENOTDIR')) return undefined;
      throw error;
    });
    const files = entry?.isDirectory() === true ? await logsOf(directory, /\.sql$/) : [];
    let bytes = 0;
    for (const file of files) bytes += (await unlessMissing(lstat(file)))?.size ?? 0;
    const names = files.slice(0, namesShown).map((file) => basename(file));
    if (files.length > 0) found.push({ directory, count: files.length, bytes, names });
  }
  return found;
}

async function exists(path: string): Promise<boolean> {
  return (await unlessMissing(stat(path))) !== undefined;
}

/** Oldest first; the names sort correctly, because the numbers have leading zeros. */
async function logsOf(directory: string, pattern: RegExp): Promise<readonly string[]> {
  const names = (await unlessMissing(readdir(directory))) ?? [];
  const logs = names.filter((name) => pattern.test(name)).toSorted();
  return logs.map((name) => join(directory, name));
}

interface Decoding {
  readonly logs: readonly string[];
  readonly known: GtidSet;
  readonly file: string;
}

/**
 * Writes the file if there are transactions for it. Returns the reason if the end of the last log is damaged.
 */
async function decode(
  place: LogPlace,
  { logs, known, file }: Decoding,
  withoutLoneEnds: boolean,
): Promise<string | null> {
  const last = logs.at(-1);
  if (last === undefined) return null;
  // Beside the logs: the shared directory is only created when there is something to keep.
  const partial = join(place.binlog, `${basename(file)}.partial`);
  let torn: string | null = null;
  try {
    await readLogs(place, { logs, known, file: partial });
  } catch {
    // Reads all logs but the last one again: their ends must not be damaged.
    const earlier = logs.slice(0, -1);
    if (earlier.length > 0) await readLogs(place, { logs: earlier, known, file: partial });
    torn = await readTorn(place, { logs: [last], known, file: partial }, earlier.length > 0);
  }
  if (!(await gtidsIn(partial)).isEmpty) {
    const tidy = `${partial}.tidy`;
    await writeTidy({ from: partial, to: tidy, user: place.user }, withoutLoneEnds);
    await keep(tidy, file, place.user);
  }
  await removeFiles([partial]);
  return torn;
}

async function writeTidy(
  { from, to, user }: { readonly from: string; readonly to: string; readonly user: EngineUser },
  withoutLoneEnds: boolean,
): Promise<void> {
  await removeFiles([to]);
  const target = await openLog(to, user);
  try {
    const written = await withPlainFile(from, async (source) => {
      const text = source.createReadStream({ encoding: 'latin1', autoClose: false });
      for await (const part of tidyLogText(text, withoutLoneEnds)) await target.appendFile(part, 'latin1');
    });
    if (written === null) throw new Error(`${from} is gone`);
  } finally {
    await target.close();
  }
}

/** Gives the file its final name and flushes it to disk, because the logs may be deleted next. */
async function keep(partial: string, file: string, user: EngineUser): Promise<void> {
  const directory = dirname(file);
  await makeOwnDirectory(directory, user).catch((error: unknown) => {
    if (!hasCode(error, 'EEXIST')) throw error;
  });
  await withPlainFile(partial, (written) => written.sync());
  await moveFile(partial, file);
  await syncDirectory(directory);
  await syncDirectory(dirname(directory));
}

async function readTorn(place: LogPlace, decoding: Decoding, append: boolean): Promise<string | null> {
  const end = `${decoding.file}.end`;
  let torn: string | null = null;
  try {
    await readLogs(place, { ...decoding, file: end });
  } catch (error) {
    torn = errorText(error);
  }
  if (!(await exists(end))) return torn;
  if (!append) await moveFile(end, decoding.file);
  else {
    await appendTo(decoding.file, end);
    await removeFiles([end]);
  }
  return torn;
}

async function appendTo(file: string, addition: string): Promise<void> {
  const { O_APPEND, O_WRONLY } = constants;
  const write = withPlainFile(
    file,
    (target) => withPlainFile(addition, (source) => copyBytes(source, target)),
    O_WRONLY | O_APPEND,
  );
  if ((await write) === null) throw new Error(`${file} or ${addition} is gone`);
}

async function readLogs(place: LogPlace, { logs, known, file }: Decoding): Promise<void> {
  await removeFiles([file]);
  const exclude = known.isEmpty ? [] : [`--exclude-gtids=${known.toString()}`];
  const { file: program, args } = place.installation.command('mysqlbinlog', [
    '--no-defaults',
    '--verbose',
    ...exclude,
    `--result-file=${file}`,
    ...logs,
  ]);
  await runProgram('mysqlbinlog', {
    file: program,
    args,
    user: place.user,
    cwd: place.binlog,
    signal: new AbortController().signal,
    deadlineMs,
  });
}

const gtidLine = /^SET @@SESSION\.GTID_NEXT= '([0-9a-f-]{36}:[^']+)'/;
const manyGtids = 10_000;

/** The transactions in a decoded file; empty if the file does not exist. */
async function gtidsIn(file: string): Promise<GtidSet> {
  let found = GtidSet.empty;
  let batch: string[] = [];
  const take = (): void => {
    found = found.union(GtidSet.parse(batch.join(',')));
    batch = [];
  };
  await withPlainFile(file, async (opened) => {
    for await (const line of opened.readLines({ autoClose: false })) {
      const gtid = gtidLine.exec(line)?.[1];
      if (gtid !== undefined) batch.push(gtid);
      if (batch.length === manyGtids) take();
    }
  });
  take();
  return found;
}
