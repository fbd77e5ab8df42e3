import type { Client } from 'pg';
import type { Subject } from '../distributed/subject.ts';

/** The tables and rows of an application with many tenants. Each table is distributed by the tenant. */

/** The default of Kluster. Citus gets as many shards. */
export const partitions = 16;
export const perTenant = { members: 10, projects: 10, tasks: 479 } as const;
export const rowsOfTenant = 1 + perTenant.members + perTenant.projects + perTenant.tasks;

const ofTenant = 'tenant_id int NOT NULL REFERENCES tenant ON DELETE CASCADE, id bigint NOT NULL';
const tables = [
  { name: 'tenant', key: 'id', columns: 'id int PRIMARY KEY, name text NOT NULL' },
  {
    name: 'member',
    key: 'tenant_id',
    columns: `${ofTenant}, email varchar(100) NOT NULL, PRIMARY KEY (tenant_id, id)`,
  },
  {
    name: 'project',
    key: 'tenant_id',
    columns: `${ofTenant}, name text NOT NULL, PRIMARY KEY (tenant_id, id)`,
  },
  {
    name: 'task',
    key: 'tenant_id',
    columns: `tenant_id int NOT NULL, id bigint NOT NULL, project_id bigint NOT NULL, member_id bigint,
      title text NOT NULL, points int NOT NULL, created timestamptz NOT NULL, PRIMARY KEY (tenant_id, id),
      FOREIGN KEY (tenant_id, project_id) REFERENCES project ON DELETE CASCADE,
      FOREIGN KEY (tenant_id, member_id) REFERENCES member ON DELETE CASCADE`,
  },
] as const;
const indexes = [
  'member (email)',
  'task (tenant_id, project_id)',
  'task (tenant_id, member_id)',
  'task (id)',
  'task (created)',
];

export async function createTables({ kind }: Subject, session: Client): Promise<void> {
  if (kind === 'citus') await session.query(`SET citus.shard_count = ${String(partitions)}`);
  for (const { name, key, columns } of tables) {
    await session.query(
      `CREATE TABLE ${name} (${columns})${kind === 'kluster' ? ` WITH (distribute_by = ${key})` : ''}`,
    );
    if (kind === 'citus') await session.query('SELECT create_distributed_table($1, $2)', [name, key]);
  }
  for (const index of indexes) await session.query(`CREATE INDEX ON ${index}`);
}

/** The rows of the tenants alternate, as if they had come over time: row `n` belongs to tenant `n % tenants`. */
export async function loadRows(session: Client, tenants: number): Promise<void> {
  const rows = 'FROM generate_series(0, $1::int * $2::int - 1) AS n';
  await session.query(`INSERT INTO tenant SELECT n, 'Tenant ' || n ${rows}`, [tenants, 1]);
  await session.query(`INSERT INTO member SELECT n % $1, n, 'member' || n || '@example.com' ${rows}`, [
    tenants,
    perTenant.members,
  ]);
  await session.query(`INSERT INTO project SELECT n % $1, n, 'Project ' || n ${rows}`, [
    tenants,
    perTenant.projects,
  ]);
  await session.query(
    `INSERT INTO task SELECT n % $1, n, n % ($1 * $3::int), n % ($1 * $4::int), 'Task ' || md5(n::text), n % 13,
       timestamptz '2025-01-01 00:00+00' + n * interval '1 minute' ${rows}`,
    [tenants, perTenant.tasks, perTenant.projects, perTenant.members],
  );
}

export async function analyzeTables(session: Client): Promise<void> {
  await session.query(`ANALYZE ${tables.map(({ name }) => name).join(', ')}`);
}
