import { installationName } from '../../../base/core/trust/seal.ts';

/** Old data of a storage node that rebuild_node has stored before it deleted them. */
export interface OldData {
  readonly clusterName: string;
  readonly job: number;
  readonly node: number;
  readonly isEncrypted: boolean;
}

/** Id of the only image in the folder of old data. */
export const oldDataImage = 'data';

const parent = 'old-data';
const encrypted = '-encrypted';
const pattern =
  /^(?<cluster>[\w-]+)\/old-data\/job(?<job>[1-9]\d{0,14})-node(?<node>[1-9]\d{0,14})(?<end>-encrypted)?$/;

/** The name that users see, such as `cluster_1795475430_000001/old-data/job12-node3`. */
export const oldDataName = ({ clusterName, job, node, isEncrypted }: OldData): string =>
  `${clusterName}/${parent}/job${String(job)}-node${String(node)}${isEncrypted ? encrypted : ''}`;

/** Undefined if the text is no such name. */
export function parseOldDataName(text: string): OldData | undefined {
  const { cluster, job, node, end } = pattern.exec(text)?.groups ?? {};
  if (cluster === undefined) return undefined;
  return { clusterName: cluster, job: Number(job), node: Number(node), isEncrypted: end !== undefined };
}

/** Folder in a backup storage. It is deleted together with the other backups of the cluster. */
export const oldDataFolder = (installationSecret: string, old: OldData): string =>
  `${installationName(installationSecret)}/${oldDataName(old)}`;
