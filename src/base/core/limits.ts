/** How the limits of a cluster's servers depend on each other. `nodeSizing` and the doctor use these rules. */

/** Additional connections of a storage node for the manager, replicas, clones and the agent's check. */
export const internalConnections = 20;

/** Additional connections of a compute node for three superusers, the manager and monitoring. */
export const internalComputeConnections = 10;

/** Maximum of MySQL (manual, max_connections). */
export const mostConnections = 100_000;

/** max_connections of a metadata server until its clusters need more. */
export const leastMetadataConnections = 4000;

/** The clients that a compute node with this max_connections accepts. */
export const clientsOf = (limit: number): number => Math.max(1, limit - internalComputeConnections);

/** The max_connections that lets each client of all compute nodes reach a storage node. */
export const leastStorageConnections = (clients: number): number => clients + internalConnections;

/** Beside that of its transaction, a session can have a connection for snapshots of statements, and one for waits and DDL. */
export const storageConnections = (clients: number): number => leastStorageConnections(3 * clients);

/** The limit of a cluster's account. A session at work can have two connections; a node has workers and up to 64 holders. */
export const accountConnections = (clients: number, nodes: number): number => 2 * clients + 100 * nodes;

/** Two for each session. The rest is for managers and background workers. */
export const metadataConnections = (clients: number): number => 2 * clients + 200;

/**
 * The highest max_connections of a MySQL with this open_files_limit. With a higher one it would lower the limit by itself at
 * its next start: it keeps 10 files, and 800 for its table cache (`adjust_max_connections`).
 */
export const connectionsForFiles = (openFiles: number): number => Math.min(mostConnections, openFiles - 810);

/**
 * max_prepared_stmt_count. Each session of a compute node prepares up to 64 statements, and no more than its share of three
 * quarters of this limit. The upper bound is that of MySQL.
 */
export const preparedStatements = (connections: number): number =>
  Math.min(4_194_304, Math.max(1_048_576, Math.ceil((connections * 64 * 4) / 3)));

/** The connections that a pooler opens. The other half stays free for clients without the pooler. */
export const poolSize = (limit: number): number => Math.ceil(limit / 2);

/**
 * In MiB. With a redo log that is small for the buffer pool, InnoDB writes pages early. A larger one than this makes the
 * recovery after a crash long.
 */
export const redoForPoolMb = (bufferPoolMb: number): number => Math.min(8192, Math.floor(bufferPoolMb / 4));
