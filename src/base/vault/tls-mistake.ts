import { errorText } from '../core/errors/kluster-error.ts';

/** Codes of Node.js for a certificate that is not accepted. */
const untrusted = /CERT|UNABLE_TO_VERIFY_LEAF_SIGNATURE/u;

/** What is wrong with the use of TLS, and what to do; undefined for other errors. No repetition helps against these. */
export function tlsMistake(error: unknown): string | undefined {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (untrusted.test(code))
    return `its certificate is not accepted (${errorText(error)}): use the name in the certificate, and name a private authority in NODE_EXTRA_CA_CERTS of the agents`;
  if (errorText(error).includes('key too weak'))
    return 'the key of its certificate is too weak: give it one of at least 2048 bits';
  if (/wrong version number|packet length too long/u.test(errorText(error)))
    return 'the server does not use TLS on this port: give tls 0, or its port for HTTPS';
  return undefined;
}
