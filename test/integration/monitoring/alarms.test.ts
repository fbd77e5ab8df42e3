import { pino } from 'pino';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Alarms, type Problem } from '../../../src/control/catalog/history/alarms.ts';
import { Catalog } from '../../../src/control/catalog/catalog.ts';
import type { MetadataDatabase } from '../../../src/control/catalog/database/database.ts';
import { textOrNull, type SqlRow } from '../../../src/control/catalog/database/sql.ts';
import { sendWaiting } from '../../../src/control/manager/alarms/alarm-messages.ts';
import { failedJobs } from '../../../src/control/queries/failed-jobs.ts';
import { startMailServer } from '../../support/fakes/mail-server.ts';
import { startMetadataServer, type MetadataServer } from '../../support/metadata-server.ts';
import { isSigned, startWebhookReceiver } from '../../support/fakes/webhook-receiver.ts';

let server: MetadataServer;
let database: MetadataDatabase;

beforeAll(async () => {
  server = await startMetadataServer();
  database = await server.database();
});
afterAll(async () => {
  await server?.stop();
});

const machine = (ip: string): Problem => ({
  key: `machine:${ip}`,
  type: 'machine_offline',
  level: 'FATAL',
  clusterId: null,
  shardId: null,
  computeNodeId: null,
  info: { ip, message: 'silent' },
});

const keep = (...problems: readonly Problem[]) => database.write((sql) => new Alarms().keep(sql, problems));

/** The alarms as listed by consoles. */
const shown = () =>
  database.read((sql) =>
    sql.rows(
      `SELECT JSON_VALUE(job_info, '$.ip') AS ip, status, handler_name FROM cluster_alarm_info ORDER BY id`,
      [],
      (row: SqlRow) => ['ip', 'status', 'handler_name'].map((column) => textOrNull(row, column)),
    ),
  );

test('an alarm is opened once, closes by itself, and keeps the answer of a user', async () => {
  await keep(machine('a'), machine('b'));
  await keep(machine('a'), machine('b'));
  expect(await shown()).toEqual([
    ['a', 'unhandled', null],
    ['b', 'unhandled', null],
  ]);

  // The update that a console makes when a user handles an alarm.
  await database.write((sql) =>
    sql.execute(
      `UPDATE cluster_alarm_info SET handle_time = NOW(), handler_name = 'ann', status = 'ignore'
        WHERE JSON_VALUE(job_info, '$.ip') = 'b'`,
    ),
  );
  await keep(machine('b'));
  const afterwards = [
    ['a', 'handled', 'kluster'],
    ['b', 'ignore', 'ann'],
  ];
  expect(await shown()).toEqual(afterwards);

  await keep();
  expect(await shown()).toEqual(afterwards);
  await keep(machine('a'));
  expect(await shown()).toEqual([...afterwards, ['a', 'unhandled', null]]);
});

/** The manager does this every few seconds. */
async function sendDue(catalog: Catalog): Promise<void> {
  const due = await database.read((sql) => catalog.alarmTargets.due(sql));
  const services = { catalog, logger: pino({ level: 'silent' }) };
  for (const target of due) await sendWaiting(services, target, AbortSignal.timeout(30_000));
}

test('a webhook gets each alarm once, in order, and again if it has not answered', async () => {
  const catalog = new Catalog(database, 'key of the test');
  const receiver = await startWebhookReceiver();
  onTestFinished(() => receiver.stop());
  const secret = `whsec_${Buffer.from('a secret of at least 24 bytes').toString('base64')}`;
  await keep();
  await database.write((sql) =>
    catalog.alarmTargets.put(sql, {
      name: 'chat',
      level: 'ERROR',
      address: { kind: 'webhook', url: receiver.url, secret },
    }),
  );
  // Redirects are not followed.
  receiver.status = 302;
  await keep(machine('c'), { ...machine('d'), level: 'WARNING' });
  await sendDue(catalog);
  expect(receiver.received).toHaveLength(1);
  const [state] = await database.read((sql) => catalog.alarmTargets.list(sql));
  expect(state).toMatchObject({ name: 'chat', waiting: 1, failures: 1 });
  expect(state?.error).toContain('redirect');

  receiver.status = 204;
  await keep();
  // After a failure it waits.
  await sendDue(catalog);
  expect(receiver.received).toHaveLength(1);
  await database.write((sql) => sql.execute('UPDATE kluster_alarm_targets SET next_at = NULL'));
  await sendDue(catalog);
  await sendDue(catalog);
  expect(receiver.received.every((message) => isSigned(message, secret))).toBe(true);
  const bodies = receiver.received.map(({ body }) => JSON.parse(body) as unknown);
  expect(bodies).toMatchObject([
    { type: 'alarm.opened', data: { alarm_type: 'machine_offline', level: 'FATAL', ip: 'c' } },
    { type: 'alarm.opened', text: 'FATAL machine_offline c: silent' },
    { type: 'alarm.closed', text: 'OK machine_offline c: silent' },
  ]);
  const [first, second] = receiver.received;
  expect(first?.headers['webhook-id']).toBe(second?.headers['webhook-id']);
});

test('mail goes to the given receivers, and to console users with this setting', async () => {
  const catalog = new Catalog(database, 'key of the test');
  const mail = await startMailServer();
  onTestFinished(() => mail.stop());
  const statements = [
    'CREATE DATABASE kunlun_dba_tools_db',
    'CREATE TABLE kunlun_dba_tools_db.kunlun_user (id INT PRIMARY KEY, email VARCHAR(128))',
    "INSERT INTO kunlun_dba_tools_db.kunlun_user VALUES (1, 'ann@example.com'), (2, 'bob@example.com'), (3, 'cy@example.com')",
    "INSERT INTO cluster_alarm_user (id, accept_user, push_type) VALUES ('machine_offline', '3,7', 'mail')",
    `INSERT INTO cluster_alarm_user (uid, alarm_type, alarm_to_user, status)
     VALUES (1, 'machine_offline', 'system,mail', 1), (2, 'machine_offline', 'mail', 0)`,
    "DELETE FROM kluster_alarm_targets WHERE name = 'chat'",
  ];
  await database.write(async (sql) => {
    for (const statement of statements) await sql.execute(statement);
  });
  await database.write((sql) =>
    catalog.alarmTargets.put(sql, {
      name: 'mail',
      level: 'FATAL',
      address: { kind: 'mail', server: mail.url, from: 'kluster@example.com', to: ['dba@example.com'] },
    }),
  );
  await keep(machine('e'));
  await sendDue(catalog);
  const [said = ''] = mail.said;
  expect([...said.matchAll(/RCPT TO:<([^>]*)>/g)].map(([, address]) => address)).toEqual([
    'dba@example.com',
    'ann@example.com',
    'cy@example.com',
  ]);
  expect(said).toContain('Subject: [Kluster] FATAL machine_offline e: silent');
});

test('a receiver that the mail server refuses is reported, and the others get the mail once', async () => {
  const catalog = new Catalog(database, 'key of the test');
  const mail = await startMailServer();
  onTestFinished(() => mail.stop());
  const to = ['dba@example.com', ...Array.from({ length: 90 }, (_, n) => `unknown${String(n)}@example.com`)];
  await database.write((sql) =>
    catalog.alarmTargets.put(sql, {
      name: 'mail',
      level: 'FATAL',
      address: { kind: 'mail', server: mail.url, from: 'kluster@example.com', to },
    }),
  );
  await keep(machine('e'), machine('f'));
  await sendDue(catalog);
  expect(mail.said).toHaveLength(1);
  const [state] = await database.read((sql) => catalog.alarmTargets.list(sql));
  expect(state).toMatchObject({ name: 'mail', waiting: 0 });
  expect(state?.error).toContain('refuses … 550 no such user');
  expect(state?.error).toMatch(/^[^@]{2000}$/);
});

test('a failed job is a problem until it is retried, but a cancelled one is not', async () => {
  // JSON_VALUE of MySQL would return NULL for more than 512 characters.
  const message = 'no room '.repeat(100);
  const error = (kind: string) => JSON.stringify({ kind, code: 1, message, hint: '' });
  const rows = [
    [1, 'job_cancelled', null],
    [2, 'no_machine', null],
    [3, 'no_machine', null],
    [4, 'no_machine', 2],
  ] as const;
  await database.write(async (sql) => {
    for (const [id, kind, retryOf] of rows)
      await sql.execute(
        `INSERT INTO kluster_jobs (job_id, job_type, phase, user_name, locks, sealed_paras, paras, error, notes, retry_of,
           submitted_at, ended_at)
         VALUES (?, 'add_nodes', 'ended', '', '["machines", "cluster:7"]', '', '{"nodes": 1}', ?, '[]', ?,
           UTC_TIMESTAMP(3), UTC_TIMESTAMP(3))`,
        [id, error(kind), retryOf],
      );
  });
  const failed = { jobType: 'add_nodes', clusterId: 7, paras: { nodes: 1 }, error: message };
  expect(await database.read(failedJobs)).toEqual([
    { id: 3, ...failed },
    { id: 4, ...failed },
  ]);
});
