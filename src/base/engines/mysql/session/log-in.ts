import { createConnection, type ConnectionOptions } from 'mysql2';
import type { Connection } from 'mysql2/promise';
import { sessionSettings } from './session-settings.ts';

/**
 * Number of prepared statements per connection. The driver allocates memory for its whole limit at each
 * login. With its default of 16000 this took most of the memory and a quarter of the processor time of a node
 * check.
 */
const maxPreparedStatements = 256;

/**
 * Opens a connection, logs in and sets up the session. Does not use the driver's own promise, because it handles only the first
 * error. A server that closes the connection during the handshake causes two errors, and an unhandled error
 * ends the process.
 */
export function logIn(options: ConnectionOptions): Promise<Connection> {
  return new Promise((resolve, reject) => {
    const connection = createConnection({ maxPreparedStatements, ...options });
    connection.on('error', reject);
    connection.once('connect', () => {
      const timeout = options.connectTimeout;
      connection.query({ sql: sessionSettings, ...(timeout !== undefined && { timeout }) }, (error) => {
        if (error === null) return resolve(connection.promise());
        connection.destroy();
        reject(error);
      });
    });
  });
}
