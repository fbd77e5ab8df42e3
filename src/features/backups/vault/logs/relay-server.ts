const versionAt = 14;
/** For UUIDs with a meaning of their own (RFC 9562, 5.8). The UUIDs of MySQL servers have version 1. */
const ownVersion = '8';

/**
 * In the archive, the relay logs of a replica are logs of another server. Its UUID shows that the replica has these
 * transactions in its own binary logs too, as soon as it has executed them.
 */
export const relayServer = (uuid: string): string =>
  uuid.slice(0, versionAt) + ownVersion + uuid.slice(versionAt + 1);

export const isRelayServer = (server: string): boolean => server.charAt(versionAt) === ownVersion;
