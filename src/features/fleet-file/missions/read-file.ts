import Type from 'typebox';
import { isTemporaryCluster } from '../../../base/core/backups/temporary-cluster.ts';
import type { MachineType } from '../../../base/core/model.ts';
import { shownValue } from '../../../base/core/parameters/parse.ts';
import { isPlainSetting } from '../../../base/core/parameters/secrecy.ts';
import { presentName } from '../../../base/engines/mysql/variables/managed-variables.ts';
import { engineOfMachine, serverSettings } from '../../../base/engines/server-settings.ts';
import { createClusterParas } from '../../../control/missions/create-cluster/parameters.ts';
import { sizeParameterOf } from '../../../control/missions/set-cluster-variable/as-resize.ts';
import { setClusterVariableParas } from '../../../control/missions/set-cluster-variable/parameters.ts';
import { shapeSettings, type ShapeSettings } from '../../../control/missions/shapes/shape.ts';
import { isDailyWindow } from '../../backups/core/daily-window.ts';
import { backupStorageParas, storageName } from '../../backups/missions/backup-storage/parameters.ts';
import { updateBackupEncrypt } from '../../backups/missions/backup/update-encryption.ts';
import { updateColdbackPeriod } from '../../backups/missions/backup/update-period.ts';
import { updateBackupRetention } from '../../backups/missions/backup/update-retention.ts';
import type { Place, Problems } from '../core/problems.ts';
import { Section } from '../core/section.ts';
import { secretKeysOf } from '../core/storage-secrets.ts';
import { readYaml, type Tree } from '../core/yaml-tree.ts';
import { clusterSecrets } from './read-secrets.ts';

const create = createClusterParas.properties;
const { name: _name, passwd: _passwd, private_key: _key, ...storageFields } = backupStorageParas.properties;
const storageSchema = Type.Object(storageFields);

const backupSchema = Type.Object({
  storage: Type.Optional(storageName),
  window: Type.Optional(updateColdbackPeriod.paras.properties.time_period_str),
  days: Type.Optional(updateBackupRetention.paras.properties.days),
  backups: updateBackupRetention.paras.properties.backups,
  encrypt: Type.Optional(updateBackupEncrypt.paras.properties.enable_backup_encrypt),
});

export interface FileStorage {
  readonly name: string;
  readonly section: Section;
  /** Undefined if it is wrong. */
  readonly request: Type.Static<typeof storageSchema> | undefined;
}

/** One value for all shards, or a list with one for each. Wrong values are undefined. */
export type PerShard<Value> = Value | undefined | readonly (Value | undefined)[];

export type FileVariables = ReadonlyMap<string, { readonly value: string; readonly place: Place }>;

export interface FileCluster {
  readonly name: string;
  readonly section: Section;
  readonly settings: ShapeSettings;
  readonly shards: number | undefined;
  readonly nodes: PerShard<number>;
  readonly degradeState: PerShard<'ON' | 'OFF'>;
  readonly degradeTime: PerShard<number>;
  readonly variables: {
    readonly storage: FileVariables;
    readonly computer: FileVariables;
    /** By the numbers of the shards, from 1. */
    readonly shards: readonly {
      readonly number: number;
      readonly place: Place;
      readonly own: FileVariables;
    }[];
  };
  readonly backup: Type.Static<typeof backupSchema>;
  readonly backupSection: Section;
}

export interface FleetFile {
  readonly storages: readonly FileStorage[];
  readonly clusters: readonly FileCluster[];
}

/**
 * What is right in a file. The rest is reported.
 * @throws KlusterError invalid_parameters if it cannot be read at all
 */
export async function readFleetFile(text: string, problems: Problems): Promise<FleetFile> {
  const tree = await readYaml(text, problems);
  if (tree === undefined) problems.throwIfAny();
  const root = new Section(tree ?? null, { line: 1, path: '' }, problems);
  // As in Docker Compose, these keys only hold anchors.
  root.allow(['backup_storages', 'clusters', ...root.keys.filter((key) => key.startsWith('x-'))]);
  // A redirected export that has failed leaves such a file.
  if (tree === null) root.report('clusters', undefined, 'the file is empty');
  const [storages, clusters] = [root.section('backup_storages'), root.section('clusters')];
  return {
    storages: namesIn(storages, storageName).map((name) => {
      const section = storages.section(name);
      const stype = section.value('stype');
      const secrets = secretKeysOf(typeof stype === 'string' ? stype : '');
      section.allow(
        Object.keys(storageFields).filter((key) => !secrets.includes(key)),
        secrets,
      );
      return { name, section, request: section.parse(storageSchema) };
    }),
    clusters: namesIn(clusters, create.nick_name).map((name) => {
      if (isTemporaryCluster(name))
        clusters.report(name, 'the name of a temporary cluster', 'choose another one');
      return readCluster(name, clusters.section(name));
    }),
  };
}

const namesIn = (section: Section, schema: Type.TString): readonly string[] =>
  section.keys.filter((name) => section.parseValue(name, schema, name) !== undefined);

const clusterKeys = [
  ...Object.keys(shapeSettings.properties),
  'shards',
  'nodes',
  'conf_degrade_state',
  'conf_degrade_time',
  'variables',
  'backup',
];

function readCluster(name: string, section: Section): FileCluster {
  section.allow(clusterKeys, Object.keys(clusterSecrets.properties));
  const perShard = <Schema extends Type.TSchema>(
    key: string,
    schema: Schema,
  ): PerShard<Type.Static<Schema>> => {
    const tree = section.value(key) ?? null;
    const one = (item: Tree) => section.parseValue(key, schema, item);
    if (tree === null) return undefined;
    return Array.isArray(tree) ? tree.map(one) : one(tree);
  };
  const backupSection = section
    .section('backup')
    .allow(Object.keys(backupSchema.properties), ['backup_encrypt_key', 'key']);
  const { window, ...backup } = backupSection.parse(backupSchema) ?? {};
  const isWindow = window !== undefined && isDailyWindow(window);
  if (window !== undefined && !isWindow)
    backupSection.report(
      'window',
      shownValue(window),
      'must be two different times of day such as 01:00-02:00',
    );
  const variables = section.section('variables').allow(['storage', 'shards', 'computer']);
  const ofShards = variables.section('shards');
  return {
    name,
    section,
    settings: section.parse(shapeSettings) ?? {},
    shards: section.parse(Type.Object({ shards: Type.Optional(create.shards) }))?.shards,
    nodes: perShard('nodes', create.nodes),
    degradeState: perShard('conf_degrade_state', create.conf_degrade_state),
    degradeTime: perShard('conf_degrade_time', create.conf_degrade_time),
    variables: {
      storage: readVariables('storage', variables.section('storage')),
      computer: readVariables('computer', variables.section('computer')),
      shards: ofShards.keys.map((key) => ({
        number: /^[1-9]\d*$/.test(key) ? Number(key) : Infinity,
        place: ofShards.placeOf(key),
        own: readVariables('storage', ofShards.section(key)),
      })),
    },
    backup: { ...backup, ...(isWindow && { window }) },
    backupSection,
  };
}

function readVariables(type: MachineType, section: Section): FileVariables {
  const { variable: nameSchema, value: valueSchema } = setClusterVariableParas.properties;
  const found = new Map<string, { readonly value: string; readonly place: Place }>();
  for (const key of namesIn(section, nameSchema)) {
    const name = type === 'storage' ? presentName(key.toLowerCase()) : key.toLowerCase();
    const [tree = null, earlier] = [section.value(key), found.get(name)];
    if (earlier !== undefined)
      section.report(key, 'repeated', `line ${String(earlier.place.line)} has it already`);
    if (tree === null) section.report(key, undefined, 'write "" for an empty value');
    const value = tree === null ? undefined : section.parseValue(key, valueSchema, tree);
    if (value === undefined) continue;
    const refusal = whyRefused(type, name, value);
    if (refusal === undefined) found.set(name, { value, place: section.placeOf(key) });
    else section.report(key, 'not possible', refusal);
  }
  return found;
}

function whyRefused(type: MachineType, variable: string, value: string): string | undefined {
  const size = sizeParameterOf(type, variable);
  if (size !== undefined) return `it is a size: give ${size} beside ha_mode`;
  if (!isPlainSetting(value, { variable })) return 'it may be a secret, so set it with set_cluster_variable';
  return serverSettings[engineOfMachine[type]].whyRefused(variable, value);
}
