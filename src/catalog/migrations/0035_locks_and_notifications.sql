-- Where the compute nodes of a cluster exchange advisory locks, notifications and waits (compute/src/cluster). The rows matter
-- only while their sessions live, so no backup has them.
CREATE TABLE kluster_all_leases (
  cluster_id int unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  -- Grows with each renewal. The lease ends when it has been the same for `seconds`.
  beat bigint unsigned NOT NULL,
  seconds int unsigned NOT NULL,
  -- The position of the last notification that this compute node needs no more.
  delivered bigint unsigned NOT NULL,
  PRIMARY KEY (cluster_id, comp_id)
)
-- next
-- Row 0 counts the notifications. The others are only locked, each for the requests of some advisory locks.
CREATE TABLE kluster_all_turns (
  cluster_id int unsigned NOT NULL,
  id int unsigned NOT NULL,
  newest bigint unsigned NOT NULL DEFAULT 0,
  PRIMARY KEY (cluster_id, id)
)
-- next
CREATE TABLE kluster_all_advisory_locks (
  cluster_id int unsigned NOT NULL,
  db_name varbinary(63) NOT NULL,
  -- As classid, objid and objsubid in pg_locks.
  class_id int unsigned NOT NULL,
  object_id int unsigned NOT NULL,
  key_form smallint unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  -- Grows with each request of this compute node.
  token bigint unsigned NOT NULL,
  pid int NOT NULL,
  is_exclusive tinyint NOT NULL,
  is_granted tinyint NOT NULL,
  -- The session has the lock in the other mode, so it must not wait behind those who wait for it.
  skips_queue tinyint NOT NULL DEFAULT 0,
  asked_at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  PRIMARY KEY (cluster_id, db_name, class_id, object_id, key_form, comp_id, token),
  KEY waiting (cluster_id, is_granted)
)
-- next
-- One row has the notifications of one transaction.
CREATE TABLE kluster_all_notifications (
  cluster_id int unsigned NOT NULL,
  position bigint unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  token bigint unsigned NOT NULL,
  state enum('pending', 'committed', 'aborted') NOT NULL DEFAULT 'pending',
  db_name varbinary(63) NOT NULL,
  -- Channels and payloads, each followed by a zero byte.
  messages longblob NOT NULL,
  sent_at datetime NOT NULL DEFAULT CURRENT_TIMESTAMP,
  PRIMARY KEY (cluster_id, position)
)
-- next
-- What the deadlock detector of a compute node has seen there.
CREATE TABLE kluster_all_waits (
  cluster_id int unsigned NOT NULL,
  comp_id int unsigned NOT NULL,
  waits mediumtext CHARACTER SET ascii NOT NULL,
  transactions mediumtext CHARACTER SET ascii NOT NULL,
  seen datetime(3) NOT NULL,
  PRIMARY KEY (cluster_id, comp_id)
)
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_leases AS
  SELECT * FROM kluster_all_leases
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_turns AS
  SELECT * FROM kluster_all_turns
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_advisory_locks AS
  SELECT * FROM kluster_all_advisory_locks
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_notifications AS
  SELECT * FROM kluster_all_notifications
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_waits AS
  SELECT * FROM kluster_all_waits
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
