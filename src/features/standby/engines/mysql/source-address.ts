import type { HostPort } from '../../../../base/core/model.ts';
import type { SqlAddress, VerifiedTls } from '../../../../base/engines/sql.ts';
import type { PairLogin } from '../../../../base/core/pairs/pair-account.ts';

/** In ms; a login takes about eight round trips, and the sites may be on two continents. */
const connectTimeoutMs = 10_000;

/**
 * A server of the other side. It gets the password only after it has shown a certificate of that side.
 * @param authority PEM
 */
export function sourceAddress({ hostaddr, port }: HostPort, login: PairLogin, authority: string): SqlAddress {
  const tls: VerifiedTls = { ca: authority, rejectUnauthorized: true, verifyIdentity: true };
  return { hostaddr, port, user: login.user, password: login.password, tlsOf: () => tls, connectTimeoutMs };
}
