import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

/** Settings of sessions and databases that decide what a definition means, on two compute nodes. */

let node: ComputeNode;
let other: SecondComputeNode;
let one: Client;

beforeAll(async () => {
  node = await startComputeNode(15_615);
  one = await node.session();
  other = await startSecondComputeNode(node, 2, 15_616);
});

const first = async (session: Client, statement: string): Promise<unknown> => {
  const [row] = (await session.query({ text: statement, rowMode: 'array' })).rows as unknown[][];
  return row?.[0];
};

test('definitions mean the same on the other compute node, whatever the settings of their session', async () => {
  const [restoring, two] = [await node.session(), await eventually(() => other.session(), 60_000)];
  await restoring.query(
    'SET check_function_bodies = off; SET array_nulls = off; SET transform_null_equals = on',
  );
  await restoring.query(
    "CREATE FUNCTION shelf_count() RETURNS bigint LANGUAGE sql AS 'SELECT count(*) FROM shelf'",
  );
  await restoring.query(
    "CREATE TABLE shelf (id int PRIMARY KEY, tags text[] DEFAULT '{NULL}', free bool GENERATED ALWAYS AS (id = NULL) STORED)",
  );
  expect(await first(two, 'SELECT shelf_count()::int')).toBe(0);
  expect((await two.query('INSERT INTO shelf VALUES (1) RETURNING tags, free')).rows).toEqual([
    { tags: ['NULL'], free: false },
  ]);
  await one.query('DROP TABLE shelf; DROP FUNCTION shelf_count');
});

test('a database can have the locale C', async () => {
  const two = await eventually(() => other.session(), 60_000);
  await one.query("CREATE DATABASE chat ENCODING 'UTF8' LC_COLLATE 'C' LC_CTYPE 'C' TEMPLATE template0");
  await expect
    .poll(
      async () =>
        (await two.query("SELECT datcollate, datctype FROM pg_database WHERE datname = 'chat'")).rows,
      { timeout: 30_000 },
    )
    .toEqual([{ datcollate: 'C', datctype: 'C' }]);
  const chat = await node.session('chat');
  await chat.query("CREATE TABLE word (w text PRIMARY KEY); INSERT INTO word VALUES ('Aä')");
  expect(await first(chat, 'SELECT upper(w) FROM word')).toBe('Aä');
  await chat.end();
  await one.query('DROP DATABASE chat');
});
