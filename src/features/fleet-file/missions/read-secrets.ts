import Type from 'typebox';
import { createClusterParas } from '../../../control/missions/create-cluster/parameters.ts';
import { backupStorageParas } from '../../backups/missions/backup-storage/parameters.ts';
import type { Place, Problems } from '../core/problems.ts';
import { Section } from '../core/section.ts';
import { readYaml } from '../core/yaml-tree.ts';

const { user_name, passwd, private_key } = backupStorageParas.properties;
const { computer_password, backup_encrypt_key } = createClusterParas.properties;

export const storageSecrets = Type.Object({ user_name, passwd, private_key });
export const clusterSecrets = Type.Object({ computer_password, backup_encrypt_key });

export type StorageSecrets = Type.Static<typeof storageSecrets>;

type ByName<Values> = ReadonlyMap<string, { readonly place: Place; readonly values: Values | undefined }>;

export interface Secrets {
  readonly storages: ByName<StorageSecrets>;
  readonly clusters: ByName<Type.Static<typeof clusterSecrets>>;
}

/** The second file, which has the form of the first one and stays out of git. */
export async function readSecrets(text: string | undefined, problems: Problems): Promise<Secrets> {
  const tree = text === undefined ? null : ((await readYaml(text, problems)) ?? null);
  const root = new Section(tree, { line: 1, path: '' }, problems).allow(['backup_storages', 'clusters']);
  const byName = <Schema extends Type.TObject>(key: string, schema: Schema): ByName<Type.Static<Schema>> => {
    const all = root.section(key);
    return new Map(
      all.keys.map((name) => {
        const section = all.section(name).allow(Object.keys(schema.properties));
        return [name, { place: section.place, values: section.parse(schema) }];
      }),
    );
  };
  return {
    storages: byName('backup_storages', storageSecrets),
    clusters: byName('clusters', clusterSecrets),
  };
}
