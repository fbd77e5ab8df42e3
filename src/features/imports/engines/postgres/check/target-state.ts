import Type from 'typebox';
import type { DatabaseLocale } from '../../../../../base/engines/postgres/databases.ts';
import { numberOf } from '../../../../../base/engines/sql.ts';
import { someNames } from '../../../core/definitions.ts';
import type { Finding } from '../../../core/findings.ts';
import { sharedDatabase } from '../define/database-state.ts';
import { readTargetContents } from '../define/target-objects.ts';
import {
  readTargetRoles,
  targetDatabase,
  withMaintenance,
  withTarget,
  type Target,
} from '../define/target-session.ts';
import { typedRows } from '../definitions/catalog-query.ts';
import type { TargetRoles } from '../definitions/roles.ts';
import { readLocale } from './locale.ts';

export interface TargetState extends TargetRoles {
  readonly isNewDatabase: boolean;
  /** Undefined for a new one. */
  readonly locale: DatabaseLocale | undefined;
  /** The smallest max_allowed_packet of the shards. */
  readonly packetBytes: number;
  /** The version that CREATE EXTENSION installs, by name. */
  readonly extensions: ReadonlyMap<string, string>;
  readonly findings: readonly Finding[];
}

const packets = `SELECT min(answer[1]::int8) AS bytes
  FROM kluster.shards() AS shard, kluster.query_on_shard(shard.id, 'SELECT @@max_allowed_packet') AS answer`;

export const Extension = Type.Object({ name: Type.String(), version: Type.String() });

const sharedFinding: Finding = {
  severity: 'warning',
  topic: 'target',
  object: `database ${sharedDatabase}`,
  problem:
    'Kluster uses it too. It keeps its owner and its limit of connections, and all roles can still connect to it.',
  advice: 'Name another database with --database if applications can use another name.',
};

async function databaseFindings(target: Target, exists: boolean): Promise<readonly Finding[]> {
  const database = targetDatabase(target);
  const common = { severity: 'error', object: `database ${database}` } as const;
  const another = 'Name another database with --database';
  if (/^template[01]$|_\$\$_/u.test(database))
    return [
      {
        ...common,
        topic: 'setting',
        problem: 'The cluster cannot import into a database of this name.',
        advice: `${another}.`,
      },
    ];
  const objects = exists ? await withTarget(target, database, readTargetContents) : [];
  if (objects.length === 0) return database === sharedDatabase ? [sharedFinding] : [];
  const problem = `It is not empty in the cluster. It has ${someNames(objects)}.`;
  return [{ ...common, topic: 'target', problem, advice: `${another}, or drop these objects.` }];
}

export function readTargetState(target: Target): Promise<TargetState> {
  return withMaintenance(target, async (session) => {
    const locale = await readLocale(session, targetDatabase(target));
    const exists = locale !== undefined;
    const [packet = {}] = await session.rows(packets);
    const available =
      'SELECT name, default_version AS version FROM pg_available_extensions WHERE default_version IS NOT NULL';
    const extensions = await typedRows(session, Extension, available);
    return {
      ...(await readTargetRoles(session)),
      isNewDatabase: !exists,
      locale,
      packetBytes: numberOf(packet, 'bytes'),
      extensions: new Map(extensions.map(({ name, version }) => [name, version])),
      findings: await databaseFindings(target, exists),
    };
  });
}
