import {
  createHash,
  createPublicKey,
  generateKeyPairSync,
  webcrypto,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';

/** An authority, as far as signing needs it. */
export interface Issuer {
  readonly key: KeyObject;
  /** PEM. If it has several certificates, the first one counts. */
  readonly certificate: string;
}

export interface CertificateOrder {
  /** The common name. */
  readonly subject: string;
  /** Private or public. */
  readonly key: KeyObject;
  /** A `peer` is both a server and a client. */
  readonly use: 'authority' | 'server' | 'peer';
  /** Host names and IP addresses. */
  readonly names?: readonly string[];
  /** Default: long ago, so that a machine with a slow clock accepts new certificates. */
  readonly from?: Date;
  /** Default: "no well-defined expiration date" (RFC 5280, section 4.1.2.5). */
  readonly until?: Date;
  /** Default: the certificate is signed with its own key. */
  readonly issuer?: Issuer | undefined;
}

const longAgo = new Date('2020-01-01T00:00:00Z');
const never = new Date('9999-12-31T23:59:59Z');
const keyIdBytes = 20;
const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** All clients of database servers know elliptic curves of this kind; some do not know Ed25519. */
export const newKey = (): KeyObject => generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey;

export const privateKeyText = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' });

const publicBytes = (key: KeyObject): Buffer =>
  (key.type === 'public' ? key : createPublicKey(key)).export({ type: 'spki', format: 'der' });

/** In hex. Stored jobs name authorities by it. */
export const keyId = (key: KeyObject): string =>
  createHash('sha256').update(publicBytes(key)).digest().subarray(0, keyIdBytes).toString('hex');

/** An X.509 certificate in PEM format. Each call signs another one. */
export async function makeCertificate(order: CertificateOrder): Promise<string> {
  const { key, use, names = [], from = longAgo, until = never, issuer } = order;
  // Loaded late, because most processes never sign. The library needs the first module.
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  // Go compares names byte by byte. Stored authorities have names in UTF-8, which is not the default of the library.
  const subject = new x509.Name([{ CN: [{ utf8String: order.subject }] }]);
  const signer = issuer && new x509.X509Certificate(new X509Certificate(issuer.certificate).raw);
  // OpenSSL finds an issuer by the id in its certificate. Authorities that `openssl req` made have ids of another kind.
  const signerId = signer ? signer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId : keyId(key);
  const isAuthority = use === 'authority';
  const { keyCertSign, digitalSignature } = x509.KeyUsageFlags;
  const extensions = [
    // Without a limit for the length of the path: Go also counts the certificate that links two authorities.
    new x509.BasicConstraintsExtension(isAuthority, undefined, true),
    new x509.KeyUsagesExtension(isAuthority ? keyCertSign : digitalSignature, true),
    use === 'server' && new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
    names.length > 0 && new x509.SubjectAlternativeNameExtension(names.map(alternativeName)),
    new x509.SubjectKeyIdentifierExtension(keyId(key)),
    signerId !== undefined && new x509.AuthorityKeyIdentifierExtension(signerId),
  ];
  const signingKey = (issuer?.key ?? key).export({ type: 'pkcs8', format: 'der' });
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: signer?.subjectName ?? subject,
    notBefore: from,
    notAfter: until,
    publicKey: publicBytes(key),
    signingKey: await webcrypto.subtle.importKey('pkcs8', signingKey, algorithm, false, ['sign']),
    signingAlgorithm: algorithm,
    extensions: extensions.filter((extension) => extension !== false),
  });
  return new X509Certificate(Buffer.from(certificate.rawData)).toString();
}

function alternativeName(name: string): { readonly type: 'ip' | 'dns'; readonly value: string } {
  // The URL parser writes an IPv6 address without an IPv4 part.
  const url = `http://[${name}]`;
  if (URL.canParse(url)) return { type: 'ip', value: new URL(url).hostname.slice(1, -1) };
  return { type: /^\d+(?:\.\d+){3}$/.test(name) ? 'ip' : 'dns', value: name };
}
