import { createHmac, pbkdf2Sync } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { createSecureContext, TLSSocket } from 'node:tls';
import { type CompPlace, type Layout, passwordOf } from './layout.ts';
import type { SimulatedMysql } from './simulated-mysql.ts';

type Row = Readonly<Record<string, string>>;

const salt = Buffer.from('a salt of no use');
const iterations = 4096;
const serverKey = createHmac(
  'sha256',
  pbkdf2Sync(passwordOf('compute_superuser'), salt, iterations, 32, 'sha256'),
)
  .update('Server Key')
  .digest();

function integer(value: number, length = 4): Buffer {
  const bytes = Buffer.alloc(length);
  bytes.writeIntBE(value, 0, length);
  return bytes;
}

/** See "Message Formats" in PostgreSQL's manual. */
function message(type: string, ...parts: readonly (Buffer | string)[]): Buffer {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Buffer.from(type), integer(4 + body.length), body]);
}

const ready = message('Z', 'I');

function result(rows: readonly Row[]): readonly Buffer[] {
  const names = Object.keys(rows[0] ?? {});
  const count = integer(names.length, 2);
  return [
    message('T', count, ...names.flatMap((name) => [name, Buffer.alloc(19)])),
    ...rows.map((row) =>
      message('D', count, ...Object.values(row).flatMap((value) => [integer(value.length), value])),
    ),
    message('C', `SELECT ${String(rows.length)}\0`),
    ready,
  ];
}

/** The answers of a healthy compute node without databases; undefined for other statements. */
function rowsFor(layout: Layout, { cluster }: CompPlace, text: string): readonly Row[] | undefined {
  if (text.includes('query_on_shard'))
    return [{ cluster_name: `cluster_${String(cluster)}`, shard_name: /shard_\d+/.exec(text)?.[0] ?? '' }];
  if (text.includes('kluster.shard_nodes()'))
    return layout.primariesOf(cluster).map(({ shardNumber, hostaddr, port }) => ({
      name: `shard_${String(shardNumber)}`,
      host: hostaddr,
      port: String(port),
    }));
  const withoutRows = /set_config|kluster\.cluster\(\)|set_topology|FROM pg_database|FROM pg_file_settings/;
  return withoutRows.test(text) ? [] : undefined;
}

/** One session: the login with SCRAM, which accepts any proof, and statements. */
function conversation(
  answer: (text: string) => readonly Row[],
): (type: string, body: string) => readonly Buffer[] {
  let exchange = '';
  let statement = '';
  return (type, body) => {
    if (type === '') return [message('R', integer(10), 'SCRAM-SHA-256\0\0')];
    if (type === 'p' && exchange === '') {
      const first = body.slice(body.indexOf(',,') + 2);
      const challenge = `${first.slice(first.indexOf(',r=') + 1)}more,s=${salt.toString('base64')},i=${String(iterations)}`;
      exchange = `${first},${challenge}`;
      return [message('R', integer(11), challenge)];
    }
    if (type === 'p') {
      const signature = createHmac('sha256', serverKey)
        .update(`${exchange},${body.slice(0, body.indexOf(',p='))}`)
        .digest('base64');
      return [message('R', integer(12), `v=${signature}`), message('R', integer(0)), ready];
    }
    if (type === 'P' || type === 'Q') statement = body;
    if (type === 'B') statement += body;
    return type === 'S' || type === 'Q' ? result(answer(statement)) : [];
  };
}

function serve(socket: TLSSocket, reply: ReturnType<typeof conversation>): void {
  let rest = Buffer.alloc(0);
  // The first message has no type.
  let lengthAt = 0;
  socket.on('error', () => socket.destroy());
  socket.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= lengthAt + 4 && rest.length >= lengthAt + rest.readInt32BE(lengthAt)) {
      const end = lengthAt + rest.readInt32BE(lengthAt);
      const answer = reply(rest.toString('latin1', 0, lengthAt), rest.toString('latin1', lengthAt + 4, end));
      if (answer.length > 0) socket.write(Buffer.concat(answer));
      rest = rest.subarray(end);
      lengthAt = 1;
    }
  });
}

/** The compute nodes of all machines, as far as the manager checks them. */
export async function simulatePostgres(
  layout: Layout,
  tls: { readonly certificate: string; readonly key: string },
  counts: Pick<SimulatedMysql, 'logins' | 'statements' | 'unknown'>,
): Promise<void> {
  const secureContext = createSecureContext({ cert: tls.certificate, key: tls.key, ecdhCurve: 'P-256' });
  for (const comp of layout.comps()) {
    const answer = (text: string): readonly Row[] => {
      const rows = rowsFor(layout, comp, text);
      counts.statements += 1;
      if (rows === undefined) counts.unknown.add(text.slice(0, 200));
      return rows ?? [];
    };
    const server = createServer({ noDelay: true }, (socket) => {
      socket.on('error', () => socket.destroy());
      // The request for TLS.
      socket.once('data', () => {
        counts.logins += 1;
        socket.write('S');
        serve(new TLSSocket(socket, { isServer: true, secureContext }), conversation(answer));
      });
    });
    await once(server.listen(comp.port, comp.hostaddr), 'listening');
  }
}
