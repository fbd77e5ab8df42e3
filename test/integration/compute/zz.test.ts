import { test } from 'vitest';
import { writeFileSync } from 'node:fs';
import { startComputeNode } from '../../support/compute-node.ts';
import { rowsAt } from '../../support/second-compute-node.ts';
test('x', async () => {
  const node = await startComputeNode(15_941, ['autovacuum=off']);
  const s = await node.session();
  await s.query(`CREATE table person (id int PRIMARY KEY, boss bigint, code varchar(20) UNIQUE, born date UNIQUE) with (shard=1);
    INSERT INTO person SELECT g, nullif(g / 4, 0), 'it''s ' || g, date '2000-01-01' + g FROM generate_series(1, 4000) AS g;
    CREATE INDEX ON person (boss); analyze person`);
  const T = '`postgres_$$_public`.person';
  let out = '';
  const ks = Array.from({length: 60}, (_, i) => i).join();
  for (const q of [`select n_rows, clustered_index_size from mysql.innodb_table_stats where table_name='person'`, `select num_rows, clust_index_size from information_schema.innodb_tablestats where name like '%person'`,
   ...[`select id from ${T} r where id < 50`, `select /*+ INDEX(r PRIMARY) */ id from ${T} r where id in (${ks})`, `select /*+ INDEX(r person_boss_idx) */ id from ${T} r where boss in (${ks})`,`select /*+ SET_VAR(max_seeks_for_key=1) INDEX(r person_boss_idx) */ id from ${T} r where boss in (${ks})`, `select id from ${T} r`].map(q => 'explain format=tree ' + q), `analyze local table ${T}`, `explain format=tree select id from ${T} r where id < 50`])
    out += q.slice(0, 110) + '\n   ' + JSON.stringify(await rowsAt(node, 1, q).catch(String)).slice(0, 400) + '\n';
  writeFileSync('/tmp/team/copy-x.out', out);
}, 80000);
