-- One row for each cluster of this installation that is in a pair.
CREATE TABLE kluster_sides (
  cluster_id int unsigned NOT NULL PRIMARY KEY,
  -- The same on both sides.
  pair varchar(32) NOT NULL,
  -- The row of cluster_rcr_infos. Two sides within one installation share it.
  rcr_id bigint unsigned NOT NULL,
  role enum('primary', 'standby') NOT NULL,
  term int unsigned NOT NULL,
  state varchar(16) NOT NULL,
  is_stopped tinyint NOT NULL DEFAULT 0,
  delay_seconds int unsigned NOT NULL DEFAULT 0,
  lag_limit_seconds int unsigned NOT NULL,
  -- JSON: the last progress of the follower.
  following_seen text NULL,
  -- JSON: which shard of the peer belongs to which shard of this cluster.
  shards text NOT NULL,
  is_local tinyint NOT NULL,
  -- JSON: what the peer has said about itself last.
  peer mediumtext NOT NULL,
  peer_seen_at timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  -- JSON: the secret of the pair, and the key for connections to the peer.
  sealed_keys text NOT NULL,
  -- JSON: the last errors of the manager's watches.
  watch_errors text NOT NULL DEFAULT ('{}'),
  created_at timestamp(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  KEY pair (pair)
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
-- next
-- What the parts of the work remember about a side.
CREATE TABLE kluster_side_notes (
  cluster_id int unsigned NOT NULL,
  name varchar(64) NOT NULL,
  -- JSON.
  note longtext NOT NULL,
  PRIMARY KEY (cluster_id, name),
  FOREIGN KEY (cluster_id) REFERENCES kluster_sides (cluster_id) ON DELETE CASCADE
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
-- next
-- Machines that may have the operation and the spool of a follower.
CREATE TABLE kluster_followers (
  spool varchar(100) NOT NULL PRIMARY KEY,
  cluster_id int unsigned NOT NULL,
  hostaddr varchar(255) NOT NULL,
  agent_port smallint unsigned NOT NULL,
  turn int unsigned NOT NULL,
  digest varchar(32) NOT NULL,
  -- It waits for its removal.
  is_retired tinyint NOT NULL,
  KEY cluster_id (cluster_id)
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
-- next
-- With an invitation, a cluster of another installation can become the standby of this cluster.
CREATE TABLE kluster_pair_invitations (
  cluster_id int unsigned NOT NULL PRIMARY KEY,
  -- SHA-256 of its secret.
  digest char(64) CHARACTER SET ascii NOT NULL,
  valid_until timestamp NOT NULL
)
-- next
-- The moves of tables in the primary of a standby cluster. A promotion ends them.
CREATE TABLE kluster_all_followed_moves (
  cluster_id int unsigned NOT NULL,
  -- Of the primary's installation.
  job_id bigint unsigned NOT NULL,
  -- JSON, with the primary's numbers of shards.
  plan longtext NOT NULL,
  has_ended tinyint NOT NULL,
  PRIMARY KEY (cluster_id, job_id)
) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_followed_moves AS
  SELECT * FROM kluster_all_followed_moves
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
ALTER TABLE cluster_rcr_infos MODIFY status
  enum('creating', 'running', 'manual_stop', 'manual_rcrsw', 'deleted') NOT NULL DEFAULT 'creating'
-- next
ALTER TABLE cluster_rcr_meta_sync ADD COLUMN update_ts timestamp NULL
