import Type, { type Static } from 'typebox';
import { parseUrl, type TypedUrl } from '../parameters/address.ts';
import { urlHost } from '../url-host.ts';

/** They mean the same as in libpq (PostgreSQL manual, "SSL Support"). */
const sslModes = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'] as const;
export type SslMode = (typeof sslModes)[number];

/** The database that is imported, with the login. It is stored and sent only as `SealedSource`. */
export const SourceAddress = Type.Object({
  hostaddr: Type.String({ minLength: 1 }),
  port: Type.Integer({ minimum: 1, maximum: 65_535 }),
  user: Type.String({ minLength: 1 }),
  /** Empty if the source asks for none. */
  password: Type.String(),
  database: Type.String({ minLength: 1 }),
  sslmode: Type.Enum(sslModes),
  /** Certificates of the authorities that may have signed the source's (PEM). Null: the public ones. */
  ca: Type.Union([Type.String(), Type.Null()]),
});
export type SourceAddress = Static<typeof SourceAddress>;

/** A `SourceAddress` as encrypted JSON, in the request of an operation. `unsealSource` opens it. */
export const SealedSource = Type.String({ maxLength: 1_000_000, pattern: '^[\\w-]+$' });

/** What a URL says about the source. It may be shown. */
export type SourcePlace = Omit<SourceAddress, 'password' | 'ca'>;

/** For messages and replies. */
export function sourceUrl({ user, hostaddr, port, database }: Omit<SourcePlace, 'sslmode'>): string {
  return `postgres://${encodeURIComponent(user)}@${urlHost(hostaddr)}:${String(port)}/${encodeURIComponent(database)}`;
}

const urlRule = 'must be a URL such as postgres://user@host:5432/database?sslmode=require';
const passwordRule =
  'must not contain the password, because other users can see the arguments of a command. Put it into a file, and name the file with --password-file (in the API: the parameter password)';

/** URLs of hosted services have them. They change nothing that an import depends on. */
const ignoredOptions = ['application_name', 'connect_timeout', 'channel_binding', 'target_session_attrs'];
const knownOptions = new Set(['sslmode', 'sslrootcert', 'user', 'dbname', 'port', ...ignoredOptions]);

function brokenOption(options: URLSearchParams): string | undefined {
  const [unknown, value] = [...options].find(([name]) => !knownOptions.has(name)) ?? [];
  if (unknown !== undefined) {
    // Otherwise it may be a piece of a password.
    const what = /^[a-z_]+$/iu.test(unknown) && value !== '' ? `the option ${unknown}` : 'an unknown option';
    return `has ${what}, but an import knows only sslmode, sslrootcert, user, dbname and port`;
  }
  if ((options.get('sslrootcert') ?? 'system') !== 'system')
    return 'must not name a file in sslrootcert. Name it with --ssl-ca-file (in the API: the parameter ssl_ca)';
  return undefined;
}

/** Reads a URL as libpq does, but with one host, and without a password. */
export function parseSourceUrl(text: string): SourcePlace | { readonly rule: string } {
  if (/^[^/]*\/\/[^/:@]*:.*@|(?:passw(?:or)?d|pwd)\s*=/isu.test(text)) return { rule: passwordRule };
  const [, base = '', query = ''] = /^([^?]*)\??(.*)$/su.exec(text.trim()) ?? [];
  const url = parseUrl(base);
  if (url === undefined || !/^postgres(?:ql)?$/u.test(url.scheme)) return { rule: urlRule };
  // Other drivers separate their options in this way. Such a sign in a name is written as %3B or %20.
  if (/[;&\s][\w ]{1,40}=/u.test(base)) return { rule: `${urlRule}; options follow a question mark` };
  if (!/^[\w.:-]+$/u.test(url.hostaddr)) return { rule: `${urlRule}, with one host name or IP address` };
  if (url.hostaddr.includes(':') && !base.includes('[')) return { rule: `${urlRule}; the port is a number` };
  return withOptions(url, new URLSearchParams(query));
}

function withOptions(url: TypedUrl, options: URLSearchParams): SourcePlace | { readonly rule: string } {
  const rule = brokenOption(options);
  if (rule !== undefined) return { rule };
  const user = options.get('user') ?? url.user;
  if (user === '') return { rule: `${urlRule}; it has no user` };
  const port = Number(options.get('port') ?? url.port ?? 5432);
  if (!Number.isInteger(port) || port < 1 || port > 65_535)
    return { rule: 'must have a port from 1 to 65535' };
  const mode = options.get('sslmode') ?? (options.has('sslrootcert') ? 'verify-full' : 'prefer');
  const sslmode = sslModes.find((known) => known === mode);
  if (sslmode === undefined) return { rule: `must have one of these as sslmode: ${sslModes.join(', ')}` };
  const database = options.get('dbname') ?? url.path.slice(1);
  return { hostaddr: url.hostaddr, port, user, database: database === '' ? user : database, sslmode };
}
