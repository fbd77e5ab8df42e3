import { queryOptions } from '@tanstack/react-query';
import { isJsonObject, type JsonObject } from '../../../src/base/core/json.ts';
import { client } from './client.ts';

export interface Backup {
  readonly job: string;
  readonly takenAt: string;
  readonly storage: string;
  readonly megabytes: string;
  /** Time of the last successful test restore; null: none yet. */
  readonly verifiedAt: string | null;
  /** Duration of that restore in seconds. */
  readonly restoreSeconds: string;
  /** Empty if nothing is wrong. */
  readonly damage: string;
}

/** A schema change, such as DROP TABLE. */
export interface Definition {
  readonly id: string;
  readonly at: string;
  readonly database: string;
  readonly schema: string;
  readonly object: string;
  readonly objectType: string;
  readonly change: string;
  readonly statement: string;
}

/** In ms; the log of schema changes has whole seconds, and the data of the second before are complete. */
const secondMs = 1000;

/** The last moment before a schema change. */
export const momentBefore = ({ at }: Definition): number => Date.parse(at) - secondMs;

/** As job types expect it. The short form is not possible for names with dots. */
export function tableName({ database, schema, object }: Definition): string {
  const names = [database, schema, object];
  return names.some((name) => name.includes('.')) ? `${database}_$$_${schema}.${object}` : names.join('.');
}

/** Times of the job types are UTC without a zone. */
const isoTime = (text: string): string => `${text.replace(' ', 'T')}Z`;
/** The form in which job types expect times. */
export const restoreTime = (moment: number): string =>
  new Date(moment).toISOString().slice(0, 19).replace('T', ' ');

const textIn = (object: JsonObject, name: string): string => {
  const value = object[name];
  return typeof value === 'string' ? value : '';
};

async function listed(type: string, list: string, cluster: number): Promise<readonly JsonObject[]> {
  const answer = await client.submit({ job_type: type, paras: { cluster_id: String(cluster) } });
  const items = answer.attachment?.[list];
  return Array.isArray(items) ? items.filter(isJsonObject) : [];
}

const backupOf = (found: JsonObject): Backup => {
  const verified = textIn(found, 'verified_at');
  return {
    job: textIn(found, 'job_id'),
    takenAt: isoTime(textIn(found, 'taken_at')),
    storage: textIn(found, 'storage'),
    megabytes: textIn(found, 'size_MB'),
    verifiedAt: verified === '' ? null : isoTime(verified),
    restoreSeconds: textIn(found, 'restore_seconds'),
    damage: textIn(found, 'damage'),
  };
};

const definitionOf = (found: JsonObject): Definition => ({
  id: textIn(found, 'id'),
  at: isoTime(textIn(found, 'logged_at')),
  database: textIn(found, 'database'),
  schema: textIn(found, 'schema'),
  object: textIn(found, 'object'),
  objectType: textIn(found, 'object_type'),
  change: textIn(found, 'change'),
  statement: textIn(found, 'statement'),
});

/** The backups and schema changes of a cluster, newest first, and the end of the restorable time. */
export const backupsQuery = (cluster: number) =>
  queryOptions({
    queryKey: ['backups', cluster],
    queryFn: async ({ signal }) => {
      const [backups, definitions, { shards, restore_error: fault }] = await Promise.all([
        listed('list_backups', 'backups', cluster),
        listed('list_definitions', 'definitions', cluster),
        client.cluster(String(cluster), { signal }),
      ]);
      const ends = shards.map(({ archive }) => Date.parse(archive?.stored_until ?? ''));
      const until = Math.min(...ends);
      return {
        backups: backups.map(backupOf),
        definitions: definitions.map(definitionOf),
        /** What prevents a restore to the present. */
        faults: [
          ...(fault === undefined ? [] : [fault]),
          ...shards.flatMap(({ shard_name: name, archive }) =>
            archive === null || archive.error === '' ? [] : [`${name}: ${archive.error}`],
          ),
        ],
        /** In ms since 1970; null while nothing is archived, or the backup is known to be of no use. */
        until: Number.isNaN(until) || ends.length === 0 || fault !== undefined ? null : until,
      };
    },
  });
