/**
 * A text that is stored outside of the metadata database, because it has the addresses of the metadata
 * servers. It is in a file of the manager's home, or in etcd if there are several managers.
 */
export interface OutsideRecord {
  /** Undefined before the first `replace`. Managers that do not lead can read it too. */
  read(signal: AbortSignal): Promise<string | undefined>;
  /**
   * Replaces `before` by `after` durably. Returns false and changes nothing if the stored text differs from
   * `before`. With two equal texts it only checks that this manager still leads.
   * @throws KlusterError stale_epoch when another manager leads
   */
  replace(before: string | undefined, after: string, signal: AbortSignal): Promise<boolean>;
}
