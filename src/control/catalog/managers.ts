import { sameAddress, type HostPort, type MemberState } from '../../base/core/model.ts';
import { oneOf } from './database/columns.ts';
import { numberOf, textOf, type Sql, type SqlRow } from './database/sql.ts';
import { memberStates } from './nodes/storage-nodes.ts';

export interface ManagerRecord extends HostPort {
  readonly memberState: MemberState;
}

const parseManager = (row: SqlRow): ManagerRecord => ({
  hostaddr: textOf(row, 'hostaddr'),
  port: numberOf(row, 'port'),
  memberState: oneOf(row, 'member_state', memberStates),
});

/** Managers with the ports of their APIs. Clients recognise the leader by the member_state `source`. */
export class Managers {
  list(sql: Sql): Promise<readonly ManagerRecord[]> {
    return sql.rows(
      'SELECT hostaddr, port, member_state FROM cluster_mgr_nodes ORDER BY id',
      [],
      parseManager,
    );
  }

  /** Adds a manager as a follower; a known one is not changed. */
  async add(sql: Sql, at: HostPort): Promise<void> {
    await sql.execute(
      `INSERT INTO cluster_mgr_nodes (hostaddr, port) VALUES (?, ?)
       ON DUPLICATE KEY UPDATE hostaddr = cluster_mgr_nodes.hostaddr`,
      [at.hostaddr, at.port],
    );
  }

  /** Marks the manager at this address as the leader, and all others as followers. */
  async setLeader(sql: Sql, at: HostPort): Promise<void> {
    await this.add(sql, at);
    await sql.execute(
      "UPDATE cluster_mgr_nodes SET member_state = IF(hostaddr = ? AND port = ?, 'source', 'replica')",
      [at.hostaddr, at.port],
    );
  }

  /**
   * Replaces the whole list; the first manager is the leader. Old addresses are deleted, because another
   * program may use them now.
   */
  async setAll(sql: Sql, [leader, ...others]: readonly [HostPort, ...HostPort[]]): Promise<void> {
    for (const other of others) await this.add(sql, other);
    await this.setLeader(sql, leader);
    for (const known of await this.list(sql)) {
      if (![leader, ...others].some((manager) => sameAddress(manager, known))) await this.remove(sql, known);
    }
  }

  async remove(sql: Sql, at: HostPort): Promise<void> {
    await sql.execute('DELETE FROM cluster_mgr_nodes WHERE hostaddr = ? AND port = ?', [
      at.hostaddr,
      at.port,
    ]);
  }
}
