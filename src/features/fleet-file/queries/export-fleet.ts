import Type from 'typebox';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { pooler } from '../../../base/engines/pgbouncer/proxy-kind.ts';
import { storageRequest } from '../../../base/vault/address.ts';
import type { BackupStorage } from '../../../control/catalog/backups/backup-storages.ts';
import { defineImmediateJob } from '../../../control/jobs/immediate.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { defaultComputerUser } from '../../../control/missions/create-cluster/context.ts';
import {
  commonTo,
  readVariables,
  seriesIn,
  type ClusterVariables,
  type NodeVariables,
} from '../../../control/missions/shapes/read-variables.ts';
import { mebibytesText, shardText } from '../../../control/missions/shapes/shape-changes.ts';
import {
  settingOf,
  shapeSettings,
  type Shape,
  type Variables,
} from '../../../control/missions/shapes/shape.ts';
import { mapParallel } from '../../../control/queries/doctor/map-parallel.ts';
import { withoutSecrets } from '../core/storage-secrets.ts';
import { writeYaml, type Written } from '../core/yaml-tree.ts';
import { readFleet, type PresentCluster } from './read-fleet.ts';

type Mapping = ReadonlyMap<string, Written | undefined>;
type Note = (text: string) => void;

export const exportFleet = defineImmediateJob<Services>()({
  jobType: 'export_fleet',
  aliases: [],
  touches: 'installation',
  summary: 'Describe all clusters with their sizes, variables and backup settings as YAML',
  paras: Type.Object({}),
  example: {},
  changes: false,
  async answer(services, _paras, signal) {
    const { storages, clusters } = await readFleet({ services, signal });
    const notes: string[] = [];
    const written = await mapParallel(clusters, async ({ key, present }) => {
      if (typeof present === 'string') {
        notes.push(`${key} is left out, because it ${present}`);
        return [];
      }
      const variables = await readVariables({ services, signal }, present.whole, present.shards);
      return [
        [key, clusterMapping(key, present, variables, (text) => notes.push(`${key}: ${text}`))] as const,
      ];
    });
    const fleet = new Map([
      ['backup_storages', new Map(storages.map((storage) => [storage.name, storageMapping(storage)]))],
      ['clusters', sorted(written.flat())],
    ]);
    const heading =
      'The clusters of an installation of Kluster. `kluster apply` makes an installation match this file.';
    return { fleet: await writeYaml(fleet, heading), notes: [...new Set(notes)].toSorted() };
  },
});

/** By code units, so that no locale changes the order. */
const sorted = <Value>(entries: Iterable<readonly [string, Value]>): ReadonlyMap<string, Value> =>
  new Map([...entries].toSorted(([one], [other]) => (one < other ? -1 : 1)));

const unlessEmpty = (mapping: Mapping): Mapping | undefined =>
  [...mapping.values()].some((value) => value !== undefined) ? mapping : undefined;

function storageMapping({ type, address }: BackupStorage): Mapping {
  return new Map<string, Written>([
    ['stype', type],
    ...Object.entries(withoutSecrets(type, storageRequest(address))),
  ]);
}

function clusterMapping(
  key: string,
  { shape, backup, isStandby }: PresentCluster,
  variables: ClusterVariables,
  note: Note,
): Mapping {
  if (variables.silences.length > 0)
    throw new KlusterError(
      'variables_unreadable',
      `the variables of ${key} cannot be read: ${variables.silences.join('; ')}`,
    );
  if (isStandby) note('it is a standby cluster, but a file describes no pairs');
  const { storage, window, days, backups, encrypt } = backup;
  return new Map<string, Written | undefined>([
    ['ha_mode', shape.settings.ha_mode],
    ['shards', shape.shards.length],
    ['nodes', perShard(shape.shards.map(({ nodes }) => nodes))],
    ...settingEntries({ ...shape.settings, mysql_version: seriesIn(variables) ?? '' }),
    ...degradeEntries(shape),
    ['variables', variablesMapping(variables, note)],
    ['backup', new Map(Object.entries({ storage, window, days, backups, encrypt }))],
  ]);
}

const perShard = (values: readonly Written[]): Written =>
  new Set(values).size === 1 ? (values[0] ?? '') : values;

const inMebibytes = new Set(['innodb_size', 'shared_buffers', 'data_storage_MB', 'log_storage_MB']);

/** Without the defaults that no job can change. The others are written, so that an older file brings them back. */
function settingEntries(settings: Shape['settings']): readonly (readonly [string, Written])[] {
  const defaults = new Map<string, unknown>([
    ['fullsync_level', settings.ha_mode === 'no_rep' ? 0 : 1],
    ['computer_user', defaultComputerUser],
  ]);
  return Object.keys(shapeSettings.properties).flatMap((name): readonly (readonly [string, Written])[] => {
    const value = settingOf({ cpu_cores: 0, ...settings }, name);
    if (value === defaults.get(name)) return [];
    if (typeof value === 'number') return [[name, inMebibytes.has(name) ? mebibytesText(value) : value]];
    return typeof value === 'string' || value === true || (value === false && name === pooler.parameter)
      ? [[name, value]]
      : [];
  });
}

function degradeEntries({ shards, settings }: Shape): readonly (readonly [string, Written])[] {
  const first = shards.find(({ conf_degrade_state: state }) => state === 'ON');
  if (first === undefined) return settings.ha_mode === 'rbr' ? [['conf_degrade_state', 'OFF']] : [];
  return [
    ['conf_degrade_state', perShard(shards.map((shard) => shard.conf_degrade_state))],
    [
      'conf_degrade_time',
      perShard(shards.map((shard) => (shard.conf_degrade_state === 'ON' ? shard : first).conf_degrade_time)),
    ],
  ];
}

function variablesMapping({ shards, comps }: ClusterVariables, note: Note): Mapping | undefined {
  const ofGroup = (what: string, nodes: readonly NodeVariables[]): Variables => {
    const common = sorted(commonTo(nodes.map(({ own }) => own)));
    for (const { own, secret, sizes } of nodes) {
      for (const name of sizes)
        note(`${name} of ${what} is left out, because a file has only the sizes of the whole cluster`);
      for (const name of secret) note(`${name} is left out, because it may be a secret`);
      for (const name of own.keys())
        if (!common.has(name)) note(`${name} is left out, because it differs between ${what}`);
    }
    return common;
  };
  const ofShards = shards.map((nodes, place) => ofGroup(`the nodes of ${shardText(place)}`, nodes));
  const storage = commonTo(ofShards);
  const own = ofShards.map(
    (all, place) =>
      [String(place + 1), unlessEmpty(new Map([...all].filter(([name]) => !storage.has(name))))] as const,
  );
  return unlessEmpty(
    new Map([
      ['storage', unlessEmpty(storage)],
      ['shards', unlessEmpty(new Map(own))],
      ['computer', unlessEmpty(ofGroup('the compute nodes', comps))],
    ]),
  );
}
