import { expect } from 'vitest';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import type { ComputeNode } from '../compute-node.ts';

/** A program on the first shard keeps a table in use, until the DDL has given way to it once. */
export async function behindShardReader(
  node: ComputeNode,
  table: string,
  define: () => Promise<unknown>,
): Promise<void> {
  const { hostaddr, port, user, password } = (node.shards[0] ?? expect.fail('no such shard')).options(
    'mysql',
  );
  await withMysql({ hostaddr, port, user, password }, AbortSignal.timeout(60_000), async (reader) => {
    const kills = async () =>
      Number((await reader.query("SHOW GLOBAL STATUS LIKE 'Com_kill'"))[0]?.['Value']);
    await reader.query('BEGIN');
    await reader.query(`SELECT 1 FROM \`postgres_$$_public\`.${table} LIMIT 1`);
    const before = await kills();
    const defined = define();
    defined.catch(() => undefined);
    await expect.poll(kills).toBeGreaterThan(before);
    await reader.query('COMMIT');
    await defined;
  });
}
