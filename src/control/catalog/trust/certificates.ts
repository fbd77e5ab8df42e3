import { clusterId, metadataClusterId, type ClusterId } from '../../../base/core/ids.ts';
import type { HostPort } from '../../../base/core/model.ts';
import { dateOf, oneOf } from '../database/columns.ts';
import { numberOf, textOf, type Sql } from '../database/sql.ts';

/** A server that must prove its identity before its machine counts as certified. */
export interface ServerToProve extends HostPort {
  readonly clusterId: ClusterId;
  readonly engine: 'mysql' | 'postgres';
}

/**
 * Machines whose database servers have certificates of the installation's authority. Only these servers are verified,
 * so that installations of earlier versions work during an update.
 */
export class Certificates {
  /** The end of each certificate, by the address of the machine. */
  async list(sql: Sql): Promise<ReadonlyMap<string, Date>> {
    const rows = await sql.rows(
      'SELECT hostaddr, valid_until FROM kluster_certificates',
      [],
      (row) => [textOf(row, 'hostaddr'), dateOf(row, 'valid_until')] as const,
    );
    return new Map(rows);
  }

  /** Also gives a new topology to the compute nodes that use servers of this machine. */
  async put(sql: Sql, hostaddr: string, until: Date): Promise<void> {
    await sql.execute(
      `INSERT INTO kluster_certificates (hostaddr, valid_until) VALUES (?, ?) AS given
       ON DUPLICATE KEY UPDATE valid_until = given.valid_until`,
      [hostaddr, until],
    );
    await sql.execute(
      `UPDATE kluster_topology SET generation = generation + 1
        WHERE cluster_id IN (SELECT db_cluster_id FROM shard_nodes WHERE hostaddr = ?)
           OR EXISTS (SELECT 1 FROM meta_db_nodes WHERE hostaddr = ?)`,
      [hostaddr, hostaddr],
    );
  }

  /** The servers of a machine that serve now. Others read the certificate when they start. */
  serversOn(sql: Sql, hostaddr: string): Promise<readonly ServerToProve[]> {
    return sql.rows(
      `SELECT db_cluster_id AS cluster_id, 'mysql' AS engine, port FROM shard_nodes WHERE hostaddr = ? AND status = 'active'
       UNION ALL
       SELECT db_cluster_id, 'postgres', port FROM comp_nodes WHERE hostaddr = ? AND status = 'active'
       UNION ALL
       SELECT ${String(metadataClusterId)}, 'mysql', port FROM meta_db_nodes WHERE hostaddr = ?`,
      [hostaddr, hostaddr, hostaddr],
      (row) => ({
        clusterId: clusterId(numberOf(row, 'cluster_id')),
        engine: oneOf(row, 'engine', ['mysql', 'postgres'] as const),
        hostaddr,
        port: numberOf(row, 'port'),
      }),
    );
  }
}
