import { chmod, mkdir, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';

/**
 * The home: one directory that holds everything of one installation, so that several live side by side and removing
 * the directory removes the installation.
 *
 *   config.json            addresses, ports, access (`home-config.ts`)
 *   secrets/               0700: what only the owner may read
 *     secret               only on machines with a manager: what all other keys are derived from. A second line has the
 *                          secret that has replaced it for the keys of machines (`machine-secret.ts`). On other machines
 *                          the keys of this machine (`machine-keys.ts`)
 *     key                  encrypts credentials in the catalog
 *     metadata.json        the account that administers the metadata servers
 *     servers.json         encrypted key of the authority of database servers, if it was replaced
 *                          (`installation-authority.ts`). In etcd if there are several managers
 *     machines.json        encrypted secret of the second line above. In etcd if there are several managers
 *   managers/              0700: certificates of this manager and what it shares with others, when there are several
 *     servers.pem          the authority of database servers (`server-certificates.ts`)
 *     certified.json       machines whose database servers this manager verifies (`known-servers.ts`)
 *   run/                   manager.pid, agent.pid (`process-file.ts`), markers of the command line
 *   log/                   manager.log, agent.log
 *   metadata/              data of the metadata server of a standalone installation
 *     cluster.json         its nodes, if it has replicas. In etcd if there are several managers
 *   agent/                 the agent's state
 *   data/                  default data directories of the machine that `kluster up` registers
 *   monitoring/            targets.json: what Prometheus is to read
 *   backups/               the place for backups that `kluster up` registers
 */
export interface Home {
  readonly directory: string;
  readonly configFile: string;
  readonly secretsDirectory: string;
  readonly secretFile: string;
  readonly keyFile: string;
  readonly metadataCredentialsFile: string;
  readonly serverAuthorityRecordFile: string;
  readonly machineSecretRecordFile: string;
  readonly managersDirectory: string;
  readonly groupFile: string;
  readonly serverAuthorityFile: string;
  readonly certifiedFile: string;
  readonly etcdDirectory: string;
  readonly runDirectory: string;
  readonly managerPidFile: string;
  readonly agentPidFile: string;
  readonly logDirectory: string;
  readonly managerLog: string;
  readonly agentLog: string;
  readonly metadataDirectory: string;
  readonly metadataRecordFile: string;
  readonly agentDirectory: string;
  readonly dataDirectory: string;
  readonly backupDirectory: string;
  readonly targetsFile: string;
}

/** The paths of a home. It does not access the disk. */
export function homeAt(path: string): Home {
  const directory = resolve(path);
  const secretsDirectory = join(directory, 'secrets');
  const managersDirectory = join(directory, 'managers');
  const runDirectory = join(directory, 'run');
  const logDirectory = join(directory, 'log');
  const metadataDirectory = join(directory, 'metadata');
  return {
    directory,
    configFile: join(directory, 'config.json'),
    secretsDirectory,
    secretFile: join(secretsDirectory, 'secret'),
    keyFile: join(secretsDirectory, 'key'),
    metadataCredentialsFile: join(secretsDirectory, 'metadata.json'),
    serverAuthorityRecordFile: join(secretsDirectory, 'servers.json'),
    machineSecretRecordFile: join(secretsDirectory, 'machines.json'),
    managersDirectory,
    groupFile: join(managersDirectory, 'group.json'),
    serverAuthorityFile: join(managersDirectory, 'servers.pem'),
    certifiedFile: join(managersDirectory, 'certified.json'),
    etcdDirectory: join(managersDirectory, 'etcd'),
    runDirectory,
    managerPidFile: join(runDirectory, 'manager.pid'),
    agentPidFile: join(runDirectory, 'agent.pid'),
    logDirectory,
    managerLog: join(logDirectory, 'manager.log'),
    agentLog: join(logDirectory, 'agent.log'),
    metadataDirectory,
    metadataRecordFile: join(metadataDirectory, 'cluster.json'),
    agentDirectory: join(directory, 'agent'),
    dataDirectory: join(directory, 'data'),
    backupDirectory: join(directory, 'backups'),
    targetsFile: join(directory, 'monitoring', 'targets.json'),
  };
}

/** `KLUSTER_HOME`; otherwise `/var/lib/kluster` for root and `~/.kluster` for other users. */
export function defaultHomeDirectory(environment: NodeJS.ProcessEnv, uid = process.getuid?.()): string {
  const named = environment['KLUSTER_HOME'];
  if (named !== undefined && named !== '') return named;
  return uid === 0 ? '/var/lib/kluster' : join(homedir(), '.kluster');
}

/** Creates missing directories and corrects the modes of all. It can be repeated. */
export async function ensureHome(home: Home): Promise<void> {
  // The engines run as another user than root and must be able to enter these directories. Secrets have their
  // own directory.
  const passable = [home.directory, home.metadataDirectory, home.agentDirectory, home.dataDirectory];
  const owned = [home.runDirectory, home.logDirectory];
  for (const directory of [...passable, ...owned]) await makeDirectory(directory, 0o755);
  await makeDirectory(home.secretsDirectory, 0o700);
  await makeDirectory(home.managersDirectory, 0o700);
}

async function makeDirectory(directory: string, mode: number): Promise<void> {
  try {
    await mkdir(directory, { recursive: true });
    await chmod(directory, mode);
  } catch (error) {
    throw new KlusterError(
      'configuration',
      `the home needs the directory ${directory}, which cannot be created: ${errorText(error)}`,
      { cause: error },
    );
  }
}

export interface EngineOwner {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

/**
 * Checks that the user of the engine processes can enter a directory and all its parents.
 * @throws KlusterError configuration, naming the first directory that the user cannot enter
 */
export async function checkTraversable(directory: string, user: EngineOwner): Promise<void> {
  for (const parent of parentsOf(directory)) {
    const { mode, uid, gid } = await stat(parent);
    const permission = uid === user.uid ? 0o100 : gid === user.gid ? 0o010 : 0o001;
    if (user.uid !== 0 && (mode & permission) === 0) {
      throw new KlusterError(
        'configuration',
        `database servers run as user ${user.name}, who has no access to ${parent} on the way to ${directory}`,
      );
    }
  }
}

/** Ordered from the root directory down to the directory itself. */
function parentsOf(directory: string): readonly string[] {
  const parent = dirname(directory);
  return parent === directory ? [directory] : [...parentsOf(parent), directory];
}
