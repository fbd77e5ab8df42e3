/** Values of ASN.1 in DER (ITU-T X.690), as far as certificates need them. */

const tags = {
  true: 0x01,
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  objectId: 0x06,
  text: 0x0c,
  /** With two digits for the year. */
  shortTime: 0x17,
  time: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

function value(tag: number, ...content: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(content);
  const { length } = body;
  const size =
    length < 0x80 ? [length] : length < 0x1_00 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...size]), body]);
}

export const sequence = (...items: readonly Uint8Array[]): Buffer => value(tags.sequence, ...items);
export const set = (...items: readonly Uint8Array[]): Buffer => value(tags.set, ...items);
export const octets = (bytes: Uint8Array): Buffer => value(tags.octets, bytes);
export const text = (content: string): Buffer => value(tags.text, Buffer.from(content, 'utf8'));
export const yes = value(tags.true, Buffer.from([0xff]));

/** @param hex the encoded numbers of the id, without tag and length */
export const objectId = (hex: string): Buffer => value(tags.objectId, Buffer.from(hex, 'hex'));

/** A number that is not negative. */
export function integer(bytes: Uint8Array): Buffer {
  const isNegative = ((bytes[0] ?? 0) & 0x80) !== 0;
  return value(tags.integer, Buffer.from(isNegative ? [0] : []), bytes);
}

/** @param unused number of bits at the end that do not count */
export const bits = (bytes: Uint8Array, unused = 0): Buffer => value(tags.bits, Buffer.from([unused]), bytes);

/** An element whose meaning depends on its place. `isSimple`: it contains bytes, and no other elements. */
export function tagged(number: number, content: Uint8Array, { isSimple = false } = {}): Buffer {
  return value((isSimple ? 0x80 : 0xa0) + number, content);
}

/** Certificates must use the short form for all years before 2050 (RFC 5280, section 4.1.2.5). */
export function time(date: Date): Buffer {
  const digits = `${date.toISOString().replaceAll(/[-:T]|\.\d+Z$/g, '')}Z`;
  const isShort = date.getUTCFullYear() < 2050;
  return value(isShort ? tags.shortTime : tags.time, Buffer.from(isShort ? digits.slice(2) : digits));
}
