import { readFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { statFields } from '../idle/process-usage.ts';
import { unlessGone } from '../page/foreign-load.ts';
import { withSessionAt, type Login } from './subject.ts';

/** The server of `--peer`, which somebody else has started. */

/** Throws a TypeError, which never repeats the URL: it could have a password. */
export function peerLogin(text: string, environment: NodeJS.ProcessEnv): Login {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !['postgres:', 'postgresql:'].includes(url.protocol) || url.hostname === '')
    throw new TypeError('--peer is not like postgres://user@host:port/database');
  if (url.password !== '' || url.searchParams.has('password'))
    throw new TypeError(
      '--peer has a password, which other users can see. Use PGPASSFILE, ~/.pgpass or PGPASSWORD',
    );
  if ([...url.searchParams.keys()].some((name) => name !== 'sslmode'))
    throw new TypeError('--peer takes no other parameter than sslmode');
  const sslmode = url.searchParams.get('sslmode') ?? environment['PGSSLMODE'] ?? 'disable';
  if (sslmode !== 'disable' && sslmode !== 'require' && sslmode !== 'verify-full')
    throw new TypeError('the sslmode of --peer is not disable, require or verify-full');
  const part = (encoded: string, variable: string, otherwise: string): string =>
    encoded === '' ? (environment[variable] ?? otherwise) : decodeURIComponent(encoded);
  const user = part(url.username, 'PGUSER', userInfo().username);
  return {
    hostaddr: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: Number(part(url.port, 'PGPORT', '5432')),
    user,
    password: environment['PGPASSWORD'] ?? '',
    database: part(url.pathname.slice(1), 'PGDATABASE', user),
    sslmode,
  };
}

/** The postmasters of the peer and of its workers that run on this machine. Their load is part of the benchmark. */
export function peerProcesses(login: Login): Promise<readonly number[]> {
  return withSessionAt(login, async (session) => {
    const own = 'SELECT pg_backend_pid()::text AS pid';
    const isCitus = (await session.query("SELECT FROM pg_extension WHERE extname = 'citus'")).rowCount === 1;
    // A session with a worker ends with the command, but the worker's maintenance daemon stays.
    const daemon =
      "SELECT min(pid) FROM pg_stat_activity WHERE application_name = 'Citus Maintenance Daemon'";
    const { rows } = await (isCitus
      ? session.query<{ pid: string }>(`${own} UNION SELECT result FROM run_command_on_workers($1)`, [daemon])
      : session.query<{ pid: string }>(own));
    const stats = await Promise.all(
      rows.map(({ pid }) => unlessGone(readFile(`/proc/${String(Number(pid))}/stat`, 'utf8'))),
    );
    return stats.filter((stat) => stat.includes(' (postgres) ')).map((stat) => statFields(stat)(4));
  });
}
