import { X509Certificate } from 'node:crypto';
import Type, { type Static } from 'typebox';
import { violationsError, type KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { identifier, integer, text } from '../../../base/core/parameters/fields.ts';
import { secretMask } from '../../../base/core/parameters/secrecy.ts';
import { splitOutsideQuotes } from '../../../base/core/parameters/sql-name.ts';
import { parasError } from '../../../base/core/parameters/violation.ts';
import type { ImportChoices } from '../core/findings.ts';
import { parseSourceUrl, type SourceAddress } from '../../../base/core/imports/source-address.ts';

const code = 70_027;
export const codes = { missing: code, invalid: code };

const nameList = (description: string, example: string) =>
  Type.Optional(
    Type.Array(text({ description, codes, maxLength: 1000, example }), {
      description,
      maxItems: 10_000,
      'x-kluster': { codes, secret: false },
    }),
  );

const database = (description: string) =>
  Type.Optional(text({ description, codes, maxLength: 63, example: 'shop' }));

const cluster = identifier({ description: 'The cluster.', codes: { invalid: 70_503 } });

export const from = (description: string) =>
  text({
    description,
    codes,
    maxLength: 2000,
    secretUnless: (url) => !('rule' in parseSourceUrl(url)),
    example: 'postgres://owner@db.example.com/shop?sslmode=require',
  });

export const loginFields = {
  password: Type.Optional(
    text({ description: 'The password of the role in the URL.', codes, maxLength: 4000, secret: true }),
  ),
  ssl_ca: Type.Optional(
    text({
      description:
        'Certificates of the CAs that may have signed the certificate of the source (PEM). Default: the public CAs.',
      codes,
      maxLength: 500_000,
      // It is no secret. But the command line then takes a file, and records stay short.
      secret: true,
    }),
  ),
};

/** What is imported, and where it goes. */
export const checkParas = Type.Object({
  cluster_id: cluster,
  from: from('The database to import, as a URL without the password.'),
  ...loginFields,
  database: database(
    'The database of the cluster. It must be new or empty. Default: the name on the source.',
  ),
  distribute: nameList(
    'Tables to spread over all shards, each with its key: `table=column`, or `table=column+column`.',
    'orders=customer_id',
  ),
  mirror: nameList('Tables whose rows go to every shard.', 'countries'),
  leave_out: nameList('Objects that stay behind, as the check names them.', 'table public.cache'),
  locale: Type.Optional(
    text({
      description:
        'The locale of a new database: one of the C library, or `icu:` and one of ICU. Default: that of the source.',
      codes,
      maxLength: 200,
      example: 'icu:en-US',
    }),
  ),
});
export type CheckParas = Static<typeof checkParas>;

export const limitFields = {
  pv_limit: Type.Optional(
    integer({
      description:
        'Maximum speed of the copy, MiB per second. 0: no limit, as at the start. After a change, the tables that are being copied begin again.',
      unit: 'MiB/s',
      codes,
      minimum: 0,
      maximum: 1_000_000,
      example: '100',
    }),
  ),
  slot_limit: Type.Optional(
    integer({
      description:
        'The most WAL that the source may keep for the import, in MiB. Beyond it the import stops. At the start: a quarter of the data, and at least 4096.',
      unit: 'MiB',
      codes,
      minimum: 1,
      maximum: 100_000_000,
      example: '4096',
    }),
  ),
};

export const mebibyte = 1024 * 1024;

export const rateOf = (limit: number): number | null => (limit === 0 ? null : limit * mebibyte);

/** The parameters that name an import that has not ended. */
export const importFields = {
  cluster_id: cluster,
  database: database('The database of the cluster. Needed only if the cluster has several imports.'),
};

const caError = (value: string | undefined, rule: string): KlusterError =>
  violationsError([{ field: 'paras.ssl_ca', value, rule, code }]);

/** A field of a form loses the line ends. */
function certificatesIn(pem: string): string {
  const bodies = [...pem.matchAll(/-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/gu)];
  const refusal = caError('not readable', 'must have certificates in the format PEM');
  if (bodies.length === 0) throw refusal;
  try {
    return bodies
      .map(([, body = '']) => new X509Certificate(Buffer.from(body, 'base64')).toString())
      .join('');
  } catch {
    throw refusal;
  }
}

/** @throws KlusterError invalid_parameters */
export function sourceOf(paras: Pick<CheckParas, 'from' | 'password' | 'ssl_ca'>): SourceAddress {
  const place = parseSourceUrl(paras.from);
  if ('rule' in place)
    throw violationsError([{ field: 'paras.from', value: secretMask, rule: place.rule, code }]);
  const ca = paras.ssl_ca === undefined ? null : certificatesIn(paras.ssl_ca);
  // Everybody can get a certificate of a public CA for some other name.
  if (place.sslmode === 'verify-ca' && ca === null) throw caError(undefined, 'sslmode=verify-ca needs a CA');
  return { ...place, password: paras.password ?? '', ca };
}

/** @throws KlusterError invalid_parameters */
export function databaseOf(paras: CheckParas): string {
  const name = paras.database ?? sourceOf(paras).database;
  if (Buffer.byteLength(name) <= 63 && !name.includes('\0')) return name;
  throw parasError('database', name, 'must be a name of at most 63 bytes', code);
}

/** A list that was sent as text is split at all commas, also at those in `function f(integer,text)`. */
function rejoined(items: readonly string[]): string[] {
  const names: string[] = [];
  for (const item of items) {
    const last = names.at(-1)?.replaceAll(/"[^"]*"/gu, '') ?? '';
    const isOpen = last.split('(').length > last.split(')').length;
    names.push(isOpen ? `${names.pop() ?? ''},${item}` : item);
  }
  return names;
}

/** @throws KlusterError invalid_parameters */
export function choicesOf({
  distribute = [],
  mirror = [],
  leave_out: leaveOut = [],
  locale,
}: CheckParas): ImportChoices {
  const keys = distribute.map((item) => {
    const [table = '', key = '', ...more] = splitOutsideQuotes(item, '=').map((part) => part.trim());
    const by = (key.match(/\s*"(?:[^"]|"")+"\s*|[^+]+/gu) ?? []).map((column) => column.trim());
    if (table !== '' && by.length > 0 && !by.includes('') && more.length === 0) return { table, by };
    throw parasError('distribute', item, 'must be table=column, or table=column+column', code);
  });
  if (locale !== undefined && !/^(?:icu:)?[\w.@=;-]+$/u.test(locale))
    throw parasError('locale', locale, 'must be a name such as en_US.UTF-8 or icu:en-US', code);
  return { distribute: keys, mirror, leaveOut: rejoined(leaveOut), ...(locale !== undefined && { locale }) };
}
