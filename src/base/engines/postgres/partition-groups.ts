import { numberOf, textOf, type SqlSession } from '../sql.ts';

/** A row of the view `kluster.partition_groups`: partitions with equal bounds of tables that are partitioned alike. */
export interface GroupedPartition {
  /** Valid only among the rows of one reading. */
  readonly group: number;
  readonly relation: number;
  /** As `schema.name`. */
  readonly name: string;
  readonly shard: number;
  /** Whether a table above it is partitioned by hash. */
  readonly isByHash: boolean;
}

const selectGroups = `
  SELECT member.group_id, relation.oid::bigint AS relation, schema.nspname || '.' || relation.relname AS name, member.shard_id,
         EXISTS (SELECT FROM pg_partition_ancestors(relation.oid) AS ancestor
                   JOIN pg_partitioned_table ON partrelid = ancestor.relid AND partstrat = 'h') AS is_by_hash
    FROM kluster.partition_groups AS member
    JOIN pg_class AS relation ON relation.oid = member.partition_name
    JOIN pg_namespace AS schema ON schema.oid = relation.relnamespace
   ORDER BY member.group_id, relation.oid`;

/** Those of the session's database. None if its extension is older than 1.5. */
export async function readGroupedPartitions(session: SqlSession): Promise<readonly GroupedPartition[]> {
  const [view] = await session.rows("SELECT to_regclass('kluster.partition_groups') IS NOT NULL AS is_there");
  if (view?.['is_there'] !== true) return [];
  return (await session.rows(selectGroups)).map((row) => ({
    group: numberOf(row, 'group_id'),
    relation: numberOf(row, 'relation'),
    name: textOf(row, 'name'),
    shard: numberOf(row, 'shard_id'),
    isByHash: row['is_by_hash'] === true,
  }));
}
