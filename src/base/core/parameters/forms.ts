import type { JsonObject } from '../json.ts';
import { colonAddress, underscoreAddress } from '../model.ts';
import { parseAddress, parseHostPort, parseUrl, type TypedUrl } from './address.ts';
import { parseWindow } from './time.ts';

/** What a text parameter is. People write each of these in several ways, but jobs see only one. */
export type TextForm = keyof typeof spellings;

/** Each returns the one spelling. What it cannot read it returns as it is, and the rules of the parameter refuse it. */
const spellings = {
  /** Stays as it was written; jobs read it with `parseTime`. */
  time: (text) => text,
  /** The content of a file. Commands take its name, and the console offers several lines. */
  document: (text) => text,
  /** `HH:MM:SS-HH:MM:SS` */
  window: (text) => parseWindow(text)?.join('-') ?? text,
  /** A word, or `HH:MM-HH:MM`. */
  'word or window': (text) =>
    parseWindow(text)
      ?.map((clock) => clock.replace(/:00$/, '').replace('24:00', '00:00'))
      .join('-') ?? text.trim().toLowerCase(),
  host: hostOnly,
  /** The host of a server. It may bring the parameter `port`. */
  server: hostOnly,
  /** Like `server`, with the parameter `standby_port`. */
  'standby server': hostOnly,
  /** Like `server`; as a URL it may also bring `tls`, `user_name`, `bucket` and `path`. */
  'storage server': hostOnly,
  ip_port: (text) => {
    const at = parseHostPort(text);
    return at === undefined ? text : underscoreAddress(at);
  },
  /** `status` shows managers as URLs too. */
  'ip:port': (text) => {
    const url = parseUrl(text);
    const { hostaddr, port } = (url?.path === '' ? url : parseAddress(text)) ?? {};
    return hostaddr === undefined || port === undefined ? text.trim() : colonAddress({ hostaddr, port });
  },
} as const satisfies Record<string, (text: string) => string>;

function hostOnly(text: string): string {
  const address = parseAddress(text);
  return address === undefined || address.port !== undefined ? text : address.hostaddr;
}

export const spelled = (form: TextForm, text: string): string => spellings[form](text);

/** The parameters that an address stands for besides its host; or the rule that it breaks. */
export type AddressParts =
  | { readonly hostaddr: string; readonly stated: JsonObject; readonly defaults: JsonObject }
  | { readonly rule: string };

/** `others`: the parameters beside the address. Undefined if the text is only a host, or no address. */
export function addressParts(form: TextForm, text: string, others: JsonObject): AddressParts | undefined {
  if (!form.endsWith('server')) return undefined;
  if (form === 'storage server' && text.includes('://')) return storageParts(parseUrl(text), others);
  const { hostaddr, port } = parseAddress(text) ?? {};
  return hostaddr === undefined || port === undefined
    ? undefined
    : { hostaddr, stated: form === 'standby server' ? { standby_port: port } : { port }, defaults: {} };
}

const storageSchemes = new Map<
  string,
  Pick<Extract<AddressParts, { hostaddr: string }>, 'stated' | 'defaults'>
>([
  ['http', { stated: { tls: false }, defaults: { port: 80 } }],
  ['https', { stated: { tls: true }, defaults: { port: 443 } }],
  ['hdfs', { stated: {}, defaults: {} }],
  ['webhdfs', { stated: { tls: false }, defaults: {} }],
  ['swebhdfs', { stated: { tls: true }, defaults: {} }],
  ['sftp', { stated: {}, defaults: {} }],
  ['ssh', { stated: {}, defaults: {} }],
]);

function storageParts(url: TypedUrl | undefined, others: JsonObject): AddressParts {
  const scheme = storageSchemes.get(url?.scheme ?? '');
  if (url === undefined || scheme === undefined)
    return {
      rule: 'must be the server as host, host:port, or a URL such as https://host:port/bucket/path or sftp://user@host/path',
    };
  if (url.hasPassword) return { rule: 'must not contain a password: give it as passwd' };
  const { hostaddr, port, user } = url;
  const stated = {
    ...scheme.stated,
    ...(port !== undefined && { port }),
    ...(user !== '' && { user_name: user }),
    ...placeOf(url.path, others['stype']),
  };
  return { hostaddr, stated, defaults: scheme.defaults };
}

function placeOf(urlPath: string, type: unknown): JsonObject {
  const hasBuckets = typeof type === 'string' && /^\s*(s3|ceph)\s*$/i.test(type);
  const [, bucket, inBucket = ''] = /^\/([^/]+)\/?(.*)$/s.exec(urlPath) ?? [];
  const path = hasBuckets ? inBucket : urlPath.replace(/^\/webhdfs\/v1(?=\/|$)/, '');
  return { ...(hasBuckets && bucket !== undefined && { bucket }), ...(path !== '' && { path }) };
}
