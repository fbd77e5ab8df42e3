/** Part of the catalogue: errors of standby clusters. */
export const standbyErrors = {
  pair_not_found: {
    code: 70001,
    status: 404,
    meaning: 'The cluster is in no pair, or not in the pair that the request names.',
    hint: '`kluster standby status` shows the pairs, and `kluster standby create` (create_rcr) makes one.',
  },
  pair_unreachable: {
    code: 70001,
    status: 502,
    meaning: 'The other side of the pair does not answer.',
    hint: 'Check the managers of the other site, and that their API port can be reached from this site.',
  },
  pair_refused: {
    code: 70001,
    status: 409,
    meaning: 'The other side does not know this pair: it has deleted the pair, or was set up anew.',
    hint: 'End the pair on this side too: `kluster standby delete` (delete_rcr).',
  },
  pair_invitation_refused: {
    code: 70001,
    status: 409,
    meaning: 'The invitation was used before, has expired, or was altered.',
    hint: 'Make a new one at the site of the primary cluster: `kluster standby invite` (invite_rcr).',
  },
  pair_wrong_state: {
    code: 70001,
    status: 409,
    meaning: 'The pair cannot do this in its present state.',
    hint: '`kluster standby status` shows the role and the state of each side.',
  },
  standby_shard_lost: {
    code: 70001,
    status: 409,
    meaning:
      'The logs of a shard of the primary cluster do not lead from what the standby has to the present.',
    hint: 'The standby copies this shard again by itself.',
  },
  standby_follower_replaced: {
    code: 70001,
    status: 409,
    meaning: 'The process that applies changes to a standby was replaced, so it changes nothing any more.',
    hint: 'The manager removes it by itself.',
  },
  cluster_in_pair: {
    code: 70001,
    status: 409,
    meaning: 'The job is not possible while the cluster is in a pair.',
    hint: 'End the pair first: `kluster standby delete` (delete_rcr).',
  },
  cluster_is_standby: {
    code: 70001,
    status: 409,
    meaning: 'The rows, tables and shards of a standby cluster follow its primary cluster.',
    hint: 'Run the job on the primary cluster.',
  },
  standby_copy_failed: {
    code: 70001,
    status: 502,
    meaning: 'A shard of the primary cluster could not be copied to the standby cluster.',
    hint: 'The storage machines of the standby must reach the ports of all storage nodes of the primary cluster.',
  },
  standby_copy_lost: {
    code: 70001,
    status: 500,
    meaning: 'A crash has interrupted a storage node while it took over the copy of a shard.',
    hint: 'The job fetches the copy again. If it has failed, retry it.',
  },
  no_room_for_standby: {
    code: 70001,
    status: 507,
    meaning: 'A machine of the standby cluster has too little disk space for a shard of the primary cluster.',
    hint: 'Free space in the directory named in the message.',
  },
  switch_given_up: {
    code: 70001,
    status: 409,
    meaning: 'The roles were not exchanged. The primary cluster accepts writes, and nothing is lost.',
    hint: 'Remove the cause that the message names, or allow more time with `--timeout` (allow_sw_delay).',
  },
  standby_not_consistent: {
    code: 70001,
    status: 409,
    meaning: 'The standby is being copied, and would show parts of transactions.',
    hint: 'Wait until `kluster standby status` shows that it follows. If the primary cluster is lost, restore a backup.',
  },
  standby_too_far: {
    code: 70001,
    status: 409,
    meaning: 'The standby has passed the requested moment, and cannot go back.',
    hint: 'Name a later moment, or restore a backup. Only a delayed or stopped standby is behind on purpose.',
  },
  standby_drill_failed: {
    code: 70001,
    status: 500,
    meaning: 'A drill has found that a switch between the clusters of a pair did not keep its promise.',
    hint: 'Do not rely on this standby. Run kluster diagnostics at both sites, and report the fault.',
  },
  standby_unsuited: {
    code: 70001,
    status: 409,
    meaning: 'The cluster cannot become the standby of this primary cluster. Nothing was changed.',
    hint: 'Create an empty cluster with as many shards as the primary cluster, and with the same versions of the engines.',
  },
} as const;
