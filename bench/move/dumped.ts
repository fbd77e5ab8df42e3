import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { pipeline } from 'node:stream/promises';
import type { Credential } from '../../src/control/catalog/trust/credentials.ts';
import type { HostPort } from '../../src/base/core/model.ts';
import { findMysql } from '../../src/base/engines/installation/installation.ts';

export interface CopyOrder {
  readonly from: HostPort;
  readonly to: HostPort;
  readonly login: Credential;
  readonly database: string;
  readonly table: string;
}

/** Copies the rows that match the condition between two servers with `mysqldump | mysql`. */
export async function copyByDump(
  { from, to, login, database, table }: CopyOrder,
  condition: string,
): Promise<void> {
  const mysql = await findMysql();
  const at = ({ hostaddr, port }: HostPort) => [
    '--no-defaults',
    `--host=${hostaddr}`,
    `--port=${String(port)}`,
    `--user=${login.user}`,
  ];
  const dump = mysql.command('mysqldump', [
    ...at(from),
    '--single-transaction',
    '--set-gtid-purged=OFF',
    '--no-tablespaces',
    `--where=${condition}`,
    database,
    table,
  ]);
  const load = mysql.command('mysql', [...at(to), 'dumped']);
  const env = { ...process.env, MYSQL_PWD: login.password };
  const reader = spawn(dump.file, dump.args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const writer = spawn(load.file, load.args, { env, stdio: ['pipe', 'inherit', 'inherit'] });
  const ended = Promise.all([once(reader, 'exit'), once(writer, 'exit')]);
  await pipeline(reader.stdout, writer.stdin);
  for (const [code] of await ended)
    if (code !== 0) throw new Error(`mysqldump | mysql ended with ${String(code)}`);
}
