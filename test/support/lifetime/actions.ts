import { expect } from 'vitest';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { quotedName } from '../../../src/base/core/parameters/sql-name.ts';
import { quoteIdentifier } from '../../../src/base/engines/postgres/quote.ts';
import type { ShardedTable } from '../../../src/base/engines/postgres/sharded-tables.ts';
import { addSome, changes, dropTable } from './definitions.ts';
import { computedIndexes } from './indexes.ts';
import type { Life } from './life.ts';
import { migrateBesideWrites } from './migration.ts';
import { oddDatabase } from './names.ts';
import { layouts, nameOf, type Table } from './tables.ts';

/** Something that happens to a cluster while the writer runs. It returns at once if it is not possible now. */
type Action = (life: Life) => Promise<void>;

const mostShards = 3;

const listed = ({ schema, name }: Pick<Table, 'schema' | 'name'>): string =>
  quotedName([oddDatabase, schema, name]);
const nodesOf = ({ plan }: Life): string => (plan.haMode === 'no_rep' ? '1' : '3');

/** A shard that has tables, and some of them. */
async function someTables(life: Life): Promise<{ shard: number; tables: readonly ShardedTable[] }> {
  const placed = await life.placed();
  const shard = life.random.pick(placed.flatMap((table) => (table.shard === 'all' ? [] : table.shard)));
  const here = life.random.shuffled(placed.filter((table) => table.shard === shard));
  return { shard, tables: here.slice(0, life.random.between(Math.ceil(here.length / 2), here.length)) };
}

/** Checks that the tables have left the shard if the job is done. */
async function afterMove(life: Life, job: JobJson, tables: readonly ShardedTable[]): Promise<void> {
  life.wayBack = job.status === 'done' && job.paras['reverse_window'] !== '0' ? job.job_id : null;
  if (job.status !== 'done') return;
  const where = (table: ShardedTable): string => `${listed(table)} on ${String(table.shard)}`;
  const now = new Set((await life.placed()).map(where));
  expect(tables.map(where).filter((place) => now.has(place))).toEqual([]);
}

async function moveParas(
  life: Life,
  from: number,
  tables: readonly ShardedTable[],
  window: string,
): Promise<JsonObject> {
  return {
    cluster_id: life.cluster,
    src_shard_id: from,
    dst_shard_id: life.random.pick((await life.shardIds()).filter((id) => id !== from)),
    table_list: tables.map(listed),
    with_linked: '1',
    drop_old_table: '1',
    reverse_window: window,
  };
}

const splitParas = ({ cluster }: Life, shard: number, tables: readonly ShardedTable[]): JsonObject => ({
  cluster_id: cluster,
  shard_id: shard,
  table_list: tables.map(listed),
  with_linked: '1',
});

async function moveTables(life: Life, from: number, tables: readonly ShardedTable[], window: string) {
  await afterMove(
    life,
    await life.job('expand_cluster', await moveParas(life, from, tables, window)),
    tables,
  );
}

const move: Action = async (life) => {
  if ((await life.shardIds()).length < 2) return;
  const { shard, tables } = await someTables(life);
  await moveTables(life, shard, tables, '3600');
};

const moveBack: Action = async (life) => {
  if (life.wayBack === null) await move(life);
  if (life.wayBack === null) return;
  await life.check('the move before a move back');
  const paras = {
    cluster_id: life.cluster,
    move_id: life.wayBack,
    reverse_window: life.random.pick(['0', '3600']),
  };
  await afterMove(life, await life.job('move_back', paras), []);
};

const split: Action = async (life) => {
  if ((await life.shardIds()).length >= mostShards) return;
  const { shard, tables } = await someTables(life);
  await afterMove(life, await life.job('split_shard', splitParas(life, shard, tables)), tables);
};

/** A backup while a move or split waits for its cutover. */
const lateCutover: Action = async (life) => {
  const shards = (await life.shardIds()).length;
  const { shard, tables } = await someTables(life);
  const backUp = async (): Promise<void> => {
    await life.job('manual_backup_cluster', { cluster_id: life.cluster }, false);
    await life.writer.between(() => life.remember('before a cutover'));
  };
  const job =
    shards < mostShards && life.random.next() < 0.5
      ? await life.waitingJob('split_shard', splitParas(life, shard, tables), backUp)
      : await life.waitingJob('expand_cluster', await moveParas(life, shard, tables, '3600'), backUp);
  await afterMove(life, job, tables);
};

/** As the manual says: create a new table, let the job fill it, and use it instead of the old one. */
const repartition: Action = async (life) => {
  const { random, writer, twins } = life;
  const old = random.pick(life.tables);
  const fresh: Table = { ...old, name: life.maker.name(), parent: null };
  life.wayBack = null;
  await writer.between(async () => {
    await twins.define(life.maker.create(fresh, random.pick(layouts), await life.shardIds()));
    await twins.define(computedIndexes(fresh));
  });
  writer.mayFindClosed = true;
  const { status } = await life.job('repartition_tables', {
    src_cluster_id: life.cluster,
    dst_cluster_id: life.cluster,
    repartition_tables: `${listed(old)}=>${listed(fresh)}`,
  });
  await writer.between(async () => {
    writer.mayFindClosed = false;
    if (status !== 'done') return;
    const names = [
      'id, key, serial, email, amount, parent, body',
      ...old.columns.map(({ name }) => name),
    ].join();
    await twins.plain.query(
      `INSERT INTO ${nameOf(fresh)} (${names}) OVERRIDING SYSTEM VALUE SELECT ${names} FROM ${nameOf(old)}`,
    );
    fresh.rows = old.rows;
    life.tables.push(fresh);
    await dropTable(life, old);
    await addSome(life, fresh);
  });
};

const addShard: Action = async (life) => {
  if ((await life.shardIds()).length >= mostShards) return;
  await life.job('add_shards', { cluster_id: life.cluster, shards: '1', nodes: nodesOf(life) });
};

const deleteShard: Action = async (life) => {
  const shards = await life.shardIds();
  if (shards.length < mostShards) return;
  const shard = life.random.pick(shards);
  const here = async () => (await life.placed()).filter((table) => table.shard === shard);
  if ((await here()).length > 0) await moveTables(life, shard, await here(), '0');
  if ((await here()).length > 0) return;
  await life.check('the move before a shard is deleted');
  life.wayBack = null;
  await life.job('delete_shard', { cluster_id: life.cluster, shard_id: shard, drop_old_tables: '1' });
};

/** A shard without replicas gets its primary back. */
const failover: Action = async (life) => {
  await life.killPrimary(life.random.pick(await life.shardIds()));
};

const switchover: Action = async (life) => {
  if (life.plan.haMode === 'no_rep') return;
  const shard = life.random.pick(await life.shardIds());
  const primary = (await life.primaryOf(shard)) ?? '';
  await life.job(
    'manual_switch',
    { cluster_id: life.cluster, shard_id: shard, master_hostaddr: primary },
    false,
  );
};

/** Only sizes that need no restart, because the writer expects to keep its sessions. */
const resize: Action = async (life) => {
  await life.job('resize_cluster', {
    cluster_id: life.cluster,
    innodb_size: life.random.pick(['128M', '256M']),
  });
};

const backup: Action = async (life) => {
  await life.job('manual_backup_cluster', { cluster_id: life.cluster });
};

const ddl: Action = async (life) => {
  life.wayBack = null;
  for (const change of life.random.shuffled(changes).slice(0, 5))
    await life.writer.between(() => change(life, life.random.pick(life.tables)));
};

const migration: Action = (life) => life.writer.between(() => migrateBesideWrites(life));

/** The life goes on in the copy of a copy, whose templates are gone. */
const template: Action = async (life) => {
  const own = quoteIdentifier(oddDatabase);
  life.wayBack = null;
  await life.writer.between(() =>
    life.twins.fromOutside([
      `CREATE DATABASE mould TEMPLATE ${own}`,
      `DROP DATABASE ${own} WITH (FORCE)`,
      `CREATE DATABASE ${own} TEMPLATE mould`,
      'DROP DATABASE mould WITH (FORCE)',
    ]),
  );
};

/** A new feature joins the lifetime test with a line here. */
export const actions = {
  ddl,
  migration,
  template,
  move,
  moveBack,
  split,
  lateCutover,
  repartition,
  addShard,
  deleteShard,
  failover,
  switchover,
  resize,
  backup,
} as const satisfies Record<string, Action>;

export type ActionName = keyof typeof actions;
