import { createHash } from 'node:crypto';
import { installationName } from '../trust/seal.ts';

interface Installation {
  readonly installationSecret: string;
}

/**
 * Backups of a cluster that share unchanged data. A series is either completely encrypted or not at all. A
 * new series starts when this changes, and after damage, because later backups would share the damaged data.
 */
export interface BackupSeries {
  readonly clusterName: string;
  /** Empty for the first series; otherwise `.` and the id of the job that has started it. */
  readonly series: string;
}

/** Folder of one shard: `<installation>/<cluster>/<shard>`. */
export function folderOf(
  { installationSecret }: Installation,
  { clusterName, series }: BackupSeries,
  shard: string,
): string {
  return `${installationName(installationSecret)}/${clusterName}/${shard}${series}`;
}

/** Folder of the metadata server. The first series of all clusters share it. */
export function metadataFolder(installation: Installation, backups: BackupSeries): string {
  return backups.series === ''
    ? `${installationName(installation.installationSecret)}/metadata`
    : folderOf(installation, backups, 'metadata');
}

/** Top folder of the backup descriptions in each backup storage. */
export const descriptionsFolder = 'backups';

export function descriptionFolder({ installationSecret }: Installation, clusterName: string): string {
  return `${descriptionsFolder}/${installationName(installationSecret)}/${clusterName}`;
}

/** The copies that logical_backup makes of one table, schema or database. */
export interface TableCopies {
  readonly clusterName: string;
  /** The name in requests, such as `postgres_$$_public.t1`. */
  readonly tables: string;
  readonly isEncrypted: boolean;
}

const hashLength = 32;

/** Folder in a backup storage. Names of tables can have characters that storages do not accept. */
export function tableCopiesFolder(
  installationSecret: string,
  { clusterName, tables, isEncrypted }: TableCopies,
): string {
  const name = createHash('sha256').update(tables).digest('hex').slice(0, hashLength);
  const end = isEncrypted ? '-encrypted' : '';
  return `${installationName(installationSecret)}/${clusterName}/tables/${name}${end}`;
}
