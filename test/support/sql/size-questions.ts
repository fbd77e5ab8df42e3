import type { Client } from 'pg';
import type { ComputeNode } from '../compute-node.ts';
import { rowsAt } from '../second-compute-node.ts';

const questions = `SELECT CAST(COALESCE(SUM(COUNT_STAR), 0) AS CHAR) AS n FROM performance_schema.events_statements_summary_by_digest
  WHERE DIGEST_TEXT REGEXP 'INNODB_TABLESPACES|innodb_index_stats|^XA |^START |^BEGIN' AND DIGEST_TEXT NOT LIKE 'XA RECOVER%'`;

/** How often the first shard is asked, or begins a transaction, for all sizes of all relations and databases. */
export async function sizeQuestions(node: ComputeNode, session: Client): Promise<number> {
  const asked = async (): Promise<number> => Number((await rowsAt(node, 1, questions))[0]?.['n']);
  const before = await asked();
  await session.query(`SELECT pg_relation_size(oid), pg_table_size(oid), pg_indexes_size(oid), pg_total_relation_size(oid),
    (SELECT sum(pg_database_size(oid)) FROM pg_database) FROM pg_class`);
  return (await asked()) - before;
}
