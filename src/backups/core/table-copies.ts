import { createHash } from 'node:crypto';
import { installationName } from '../../trust/core/seal.ts';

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
