-- Where a compute node asks the others for their sessions, or to end one (compute/src/sessions/peers.h). A row exists for a moment.
CREATE TABLE kluster_all_questions (
  cluster_id int unsigned NOT NULL,
  token bigint unsigned NOT NULL,
  -- The compute node that is asked.
  comp_id int unsigned NOT NULL,
  subject varchar(16) NOT NULL,
  -- For a signal: the session, its start as PostgreSQL counts time, and who sends the signal. Otherwise 0, 0 and empty.
  pid int NOT NULL,
  started bigint NOT NULL,
  role_name varbinary(64) NOT NULL,
  -- The answer is encrypted for this public key. Only the process that asks has the private one.
  asker_key binary(32) NOT NULL,
  asked_at datetime(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  is_taken tinyint NOT NULL DEFAULT 0,
  answer longblob NULL,
  PRIMARY KEY (cluster_id, token, comp_id)
)
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_questions AS
  SELECT * FROM kluster_all_questions
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
