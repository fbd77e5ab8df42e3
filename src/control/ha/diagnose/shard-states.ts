interface StateDescription {
  readonly meaning: string;
  /** The manager's action; "none" when it waits. */
  readonly action: string;
}

/**
 * Every state of a shard with its action. The first state that applies is the diagnosis; the order is that
 * for the HA mode rbr. `npm run docs` writes the table in docs/internals/shards.md from this list.
 */
export const shardStates = {
  second_writer: {
    meaning: 'a node that is not the recorded primary accepts writes',
    action:
      'it is made read-only. If commits without acknowledgements prevent this, it is killed and restarted',
  },
  primary_open: {
    meaning:
      'the primary accepts writes of applications, but its cluster is a [standby](../tasks/standby.md), or is becoming one',
    action: 'it accepts only the writes of the manager, and its clients are disconnected',
  },
  primary_stopped: {
    meaning: 'an operator has stopped the primary (`control_instance`)',
    action: 'none, until it is started again',
  },
  primary_busy: {
    meaning: 'the primary refuses logins because all its connections are in use',
    action: 'none: the server works',
  },
  primary_unreachable: {
    meaning:
      'the primary does not answer, but it cannot be replaced yet; the reason says what is missing. A group has not elected another primary yet',
    action: 'none: its agent restarts it, or the group elects another one',
  },
  primary_lost: {
    meaning:
      '(rbr) the primary is dead, all replicas have lost contact with it, and enough of them answer to choose a new primary',
    action: 'failover',
  },
  primary_closed: {
    meaning:
      'the primary is read-only, as after every start, and enough replicas receive from it. Or its commits wait for too few of them',
    action:
      'it executes what it has received, and then accepts writes with the right number of acknowledgements',
  },
  primary_held: {
    meaning: '(rbr) the primary is read-only, and too few replicas receive from it to acknowledge commits',
    action: 'the replicas are repaired: the action of the first `replica_…` state that applies',
  },
  primary_moved: {
    meaning: '(mgr) the group has elected another primary',
    action: 'the new primary is recorded',
  },
  route_stale: {
    meaning: 'a compute node has the wrong primary for this shard',
    action: 'it gets the current topology',
  },
  primary_full: {
    meaning: 'the disk of the primary is full',
    action:
      'after 3 s a replica with free space becomes the primary. In a group the primary is stopped, so the group elects another one',
  },
  primary_frozen: {
    meaning: 'a write to the disk of the primary does not return within 5 s, or the disk refuses writes',
    action: 'the same, at once',
  },
  primary_isolated: {
    meaning:
      '(rbr) the primary answers the manager, but too few replicas have contact with it to acknowledge commits',
    action: 'after 3 s a replica becomes the primary, if the replicas can reach each other',
  },
  primary_unheard: {
    meaning:
      '(rbr) replicas have received the waiting commits, but their connections broke before they acknowledged them',
    action: 'an empty transaction is committed. Its acknowledgement also covers all earlier commits',
  },
  primary_starved: {
    meaning:
      '(rbr) too few replicas acknowledge commits, and the shard may degrade (`conf_degrade_state` ON)',
    action: 'after `conf_degrade_time` commits wait for fewer acknowledgements',
  },
  primary_degraded: {
    meaning: '(rbr) commits wait for fewer acknowledgements than `fullsync_level`, or for more',
    action: 'when more replicas have all transactions, commits wait for them again',
  },
  group_forked: {
    meaning:
      '(mgr) a node leads a group of its own, beside the group of the shard or without transactions that other nodes have',
    action: 'it leaves this group',
  },
  group_down: {
    meaning: '(mgr) the group has no running member, and all nodes answer',
    action: 'the group is bootstrapped on the node that has every transaction',
  },
  group_unknown: {
    meaning:
      '(mgr) the group has no running member, and some nodes do not answer, or none has every transaction',
    action: 'none: a node that does not answer may have more transactions than the others',
  },
  member_down: {
    meaning: '(mgr) a node is not a member of its group',
    action: 'it joins when the group has expelled its former membership',
  },
  replica_errant: {
    meaning: 'a node, usually the former primary, has transactions that the primary lacks',
    action:
      'a `rebuild_node` job saves them and copies the node again. None if they are in no binary log: an operator must decide',
  },
  replica_astray: {
    meaning: 'a replica follows another server than the primary, or none. It has no transactions of its own',
    action: 'it is told to follow the primary. If it does not react three times, it is killed and restarted',
  },
  replica_broken: {
    meaning: 'replication of a replica has stopped with an error',
    action: 'after a minute a `rebuild_node` job copies it again',
  },
  replica_stopped: {
    meaning:
      'replication does not run, as after a restart, or after a connection that ended within an XA branch',
    action: 'it is started',
  },
  replica_behind: {
    meaning: '(rbr) a replica lacks transactions that the primary has already deleted from its binary logs',
    action: 'a `rebuild_node` job copies it again',
  },
  replica_unfinished: {
    meaning: 'the job that created or rebuilt a node has failed',
    action: 'a `rebuild_node` job copies it again',
  },
  replica_cut_off: {
    meaning: 'a replica has no contact with the primary, while enough others have',
    action: 'none: it tries to connect every second',
  },
  replica_incomplete: {
    meaning: 'a replica may have lost transactions that it has acknowledged, as in a power failure',
    action: 'none: it counts in a failover again when it has received them from the primary',
  },
  node_full: {
    meaning: 'the disk of a replica is full, so it does not count for acknowledgements',
    action: 'none: it is used again when there is free space',
  },
  node_frozen: {
    meaning: 'the disk of a replica does not respond, or refuses writes',
    action: 'none: it is used again when a write succeeds',
  },
  node_unreachable: {
    meaning: 'a replica does not answer',
    action: 'none: its agent restarts it if it has ended',
  },
  healthy: { meaning: 'none of the above', action: 'none' },
} as const satisfies Record<string, StateDescription>;

export type ShardState = keyof typeof shardStates;

/** States in which applications cannot commit, without those that an operator has brought about. */
export const outageStates: ReadonlySet<ShardState> = new Set<ShardState>([
  'primary_unreachable',
  'primary_lost',
  'primary_closed',
  'primary_held',
  'primary_moved',
  'primary_full',
  'primary_frozen',
  'primary_isolated',
  'primary_starved',
  'group_down',
  'group_unknown',
]);
