import {
  haModes,
  type HaMode,
  type HostPort,
  type MemberState,
  type StorageNode,
} from '../../../base/core/model.ts';
import { oneOf } from '../database/columns.ts';
import type { Credential } from '../trust/credentials.ts';
import { firstRow, numberOf, textOf, type Sql, type SqlRow } from '../database/sql.ts';
import { memberStates } from './storage-nodes.ts';

export interface MetadataNode extends HostPort {
  readonly id: number;
  readonly memberState: MemberState;
}

const parseNode = (row: SqlRow): MetadataNode => ({
  id: numberOf(row, 'id'),
  hostaddr: textOf(row, 'hostaddr'),
  port: numberOf(row, 'port'),
  memberState: oneOf(row, 'member_state', memberStates),
});

/** The servers of the metadata cluster (cluster_id -1) and its HA mode. */
export class MetadataNodes {
  /** In the order in which they were added; consoles try them in this order. */
  list(sql: Sql): Promise<readonly MetadataNode[]> {
    return sql.rows('SELECT id, hostaddr, port, member_state FROM meta_db_nodes ORDER BY id', [], parseNode);
  }

  /** Adds a server or changes its account. The password of `monitor` is in public columns as plain text. */
  async put(sql: Sql, at: HostPort, monitor: Credential): Promise<void> {
    await sql.execute(
      `INSERT INTO meta_db_nodes (hostaddr, port, user_name, passwd) VALUES (?, ?, ?, ?) AS given
       ON DUPLICATE KEY UPDATE user_name = given.user_name, passwd = given.passwd`,
      [at.hostaddr, at.port, monitor.user, monitor.password],
    );
  }

  /** The recorded primary, if there is one. */
  primary(sql: Sql): Promise<MetadataNode | undefined> {
    return firstRow(
      sql,
      "SELECT id, hostaddr, port, member_state FROM meta_db_nodes WHERE member_state = 'source' ORDER BY id LIMIT 1",
      [],
      parseNode,
    );
  }

  /**
   * Marks the server at this address as the only `source`. If it was another server before, the compute nodes
   * are informed.
   */
  async setPrimary(sql: Sql, at: HostPort): Promise<void> {
    const before = await this.primary(sql);
    if (before?.hostaddr !== at.hostaddr || before.port !== at.port)
      await sql.execute('UPDATE kluster_topology SET generation = generation + 1');
    await sql.execute(
      "UPDATE meta_db_nodes SET member_state = IF(hostaddr = ? AND port = ?, 'source', 'replica')",
      [at.hostaddr, at.port],
    );
  }

  /** Updates `node_map_master` for the metadata cluster: one row per replica with its primary. */
  async mapReplicas(sql: Sql): Promise<void> {
    await sql.execute('DELETE FROM node_map_master WHERE cluster_id = -1');
    await sql.execute(
      `INSERT INTO node_map_master (cluster_id, node_host, master_host, master_uuid)
       SELECT -1, CONCAT(replica.hostaddr, '_', replica.port), CONCAT(source.hostaddr, '_', source.port), ''
         FROM meta_db_nodes AS replica JOIN meta_db_nodes AS source ON source.member_state = 'source'
        WHERE replica.member_state = 'replica'`,
    );
  }

  /** Sets the instance id of a server. Has no effect if it is set already. */
  async setInstance(
    sql: Sql,
    at: HostPort,
    instance: Pick<StorageNode, 'instanceId' | 'machineId'> & { readonly memoryMb: number },
  ): Promise<void> {
    await sql.execute(
      `INSERT IGNORE INTO kluster_instances (instance_id, engine, machine_id, memory_mb, meta_node_id)
       SELECT ?, 'mysql', ?, ?, id FROM meta_db_nodes WHERE hostaddr = ? AND port = ?`,
      [instance.instanceId, instance.machineId, instance.memoryMb, at.hostaddr, at.port],
    );
  }

  async remove(sql: Sql, at: HostPort): Promise<void> {
    await sql.execute('DELETE FROM meta_db_nodes WHERE hostaddr = ? AND port = ?', [at.hostaddr, at.port]);
  }

  async mode(sql: Sql): Promise<HaMode> {
    const mode = await firstRow(
      sql,
      "SELECT value FROM global_configuration WHERE name = 'meta_ha_mode'",
      [],
      (row) => oneOf(row, 'value', haModes),
    );
    return mode ?? 'no_rep';
  }

  async setMode(sql: Sql, mode: HaMode): Promise<void> {
    await sql.execute(
      `INSERT INTO global_configuration (name, value) VALUES ('meta_ha_mode', ?) AS given
       ON DUPLICATE KEY UPDATE value = given.value`,
      [mode],
    );
  }
}
