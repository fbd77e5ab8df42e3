import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type {
  FileContent,
  FileRequest,
  MachineFile,
  MachineFiles,
} from '../../base/core/diagnostics/machine-files.ts';
import { shownMembers, shownSettings } from '../../base/core/diagnostics/shown-settings.ts';
import { unlessMissing } from '../../base/core/errors/has-code.ts';
import { engineKinds } from '../../base/engines/registry.ts';
import { readPlainFile } from '../../base/system/plain-file.ts';
import { readRecord, recordDirectory } from '../instance-record.ts';
import { logEnd } from './log-end.ts';

export interface HomeFiles {
  readonly logDirectory: string;
  readonly configFile: string;
  /** The state of the agent that a manager embeds for its metadata server. */
  readonly metadataDirectory: string;
}

/** Where the files of a machine are. */
export interface MachinePlaces {
  /** Of the agent. */
  readonly stateDirectory: string;
  readonly home?: HomeFiles;
}

interface LocalFile extends MachineFile {
  readonly read: (request: FileRequest) => Promise<FileContent>;
}

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

const ofConfiguration =
  words(`bind port agentPort hostaddr metadataPort storagePorts computerPorts auth tokens name localUsers tls
  certificate names failover fastPerHour cautiousSeconds retention jobDays decisionDays definitionDays eventDays alarmDays auditDays indexUpkeep mysqlDirectory postgresDirectory`);

const ofRecord =
  words(`instanceId spec engine version hostaddr port datadir logdir walLogDir labels cluster shard role profile
  maxConnections bufferPoolMb serverId groupName groupReplicationPort members server poolSize phase desired engineVersion cpuLimit
  cores mode restarts operationKeys remadeBy lastExit at reason`);

const whole = (path: string, shown: (text: string) => string) => async (): Promise<FileContent> => {
  const text = await readPlainFile(path);
  return { text: text === null ? null : shown(text), isCut: false };
};

const namesIn = async (directory: string, ending: string): Promise<readonly string[]> =>
  ((await unlessMissing(readdir(directory))) ?? []).filter((name) => name.endsWith(ending)).toSorted();

async function filesOfHome({ logDirectory, configFile }: HomeFiles): Promise<readonly LocalFile[]> {
  const logs = (await namesIn(logDirectory, '.log')).map((name): LocalFile => ({
    name,
    cluster: null,
    read: (request) => logEnd(join(logDirectory, name), 'lines', request),
  }));
  const read = whole(configFile, (text) => shownMembers(text, ofConfiguration));
  return [{ name: basename(configFile), cluster: null, read }, ...logs];
}

/** A damaged record keeps an agent from starting, so it is listed, and fails when it is read. */
async function filesOfInstance(recordFile: string): Promise<readonly LocalFile[]> {
  const named = (path: string): string => `nodes/${basename(recordFile, '.json')}/${basename(path)}`;
  const record = await readRecord(recordFile).catch(() => undefined);
  const { role, cluster: label = null } = record?.spec.labels ?? {};
  const cluster = role === 'metadata' ? null : label;
  const own = {
    name: named('instance.json'),
    cluster,
    read: whole(recordFile, (text) => shownMembers(text, ofRecord)),
  };
  const kind = engineKinds.find(({ name }) => name === record?.spec.engine);
  if (record === undefined || kind === undefined) return [own];
  const { log, logFormat, settings } = kind.files(record.instanceId, record.spec);
  return [
    own,
    { name: named(log), cluster, read: (request) => logEnd(log, logFormat, request) },
    ...settings.map(({ path, format }) => ({
      name: named(path),
      cluster,
      read: whole(path, (text) => shownSettings(text, format)),
    })),
  ];
}

/** The logs and settings of this machine. They are read from the disk, so no agent or server has to run. */
export function localFiles({ stateDirectory, home }: MachinePlaces): MachineFiles {
  const stateDirectories = home === undefined ? [stateDirectory] : [stateDirectory, home.metadataDirectory];
  const all = async (): Promise<readonly LocalFile[]> => {
    const files = home === undefined ? [] : [...(await filesOfHome(home))];
    for (const directory of stateDirectories.map(recordDirectory))
      for (const name of await namesIn(directory, '.json'))
        files.push(...(await filesOfInstance(join(directory, name))));
    return files;
  };
  return {
    list: async () => (await all()).map(({ name, cluster }) => ({ name, cluster })),
    // A request can only choose from the list; its name never becomes a path.
    read: async (request) =>
      (await all()).find(({ name }) => name === request.name)?.read(request) ?? { text: null, isCut: false },
  };
}
