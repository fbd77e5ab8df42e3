import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { startComputeNode } from '../../support/compute-node.ts';
import { plansWith } from '../../support/sql/statement-counts.ts';

let admin: Client;

beforeAll(async () => {
  admin = await (await startComputeNode(15_971)).session();
  await admin.query('CREATE TABLE item (id int PRIMARY KEY, note text); GRANT SELECT ON item TO PUBLIC');
});

test.each([
  ['dropped', 'DROP ROLE dropped'],
  ['renamed', 'ALTER ROLE renamed RENAME TO other'],
])('a role does not see the values of a %s role with the same name', async (role, end) => {
  await admin.query(`CREATE ROLE ${role}; SET ROLE ${role}`);
  await admin.query(`SELECT id AS of_${role} FROM item WHERE note = 'own'`);
  expect(await plansWith(admin, `of_${role}`)).toHaveLength(1);
  await admin.query(`RESET ROLE; ${end}; CREATE ROLE ${role}; SET ROLE ${role}`);
  expect(await plansWith(admin, `of_${role}`)).toEqual([]);
  await admin.query('RESET ROLE');
});
