-- Where the compute nodes of a cluster keep the statistics of statements (compute/src/workload). Times are PostgreSQL's:
-- microseconds since the year 2000.
CREATE TABLE kluster_all_statement_slices (
  cluster_id int unsigned NOT NULL,
  -- The ends of its last and its first call.
  last_at bigint NOT NULL,
  token bigint unsigned NOT NULL,
  first_at bigint NOT NULL,
  comp_id int unsigned NOT NULL,
  -- The node may have been deleted since.
  comp_name varbinary(255) NOT NULL,
  -- The length of the time for which slices were merged into this one; 0: it is one report.
  seconds int unsigned NOT NULL,
  content mediumblob NOT NULL,
  PRIMARY KEY (cluster_id, last_at, token)
)
-- next
CREATE TABLE kluster_all_statement_texts (
  cluster_id int unsigned NOT NULL,
  id bigint unsigned NOT NULL,
  db_name varbinary(63) NOT NULL,
  role_name varbinary(63) NOT NULL,
  -- The statement without its values.
  form blob NOT NULL,
  seen_at bigint NOT NULL,
  -- The least important texts are deleted when there are too many.
  importance double NOT NULL,
  PRIMARY KEY (cluster_id, id)
)
-- next
CREATE TABLE kluster_all_statement_examples (
  cluster_id int unsigned NOT NULL,
  id bigint unsigned NOT NULL,
  kind enum('plan', 'error') NOT NULL,
  taken_at bigint NOT NULL,
  duration bigint unsigned NOT NULL,
  comp_name varbinary(255) NOT NULL,
  -- Encrypted, because it has values.
  content blob NOT NULL,
  PRIMARY KEY (cluster_id, id, kind)
)
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_statement_slices AS
  SELECT * FROM kluster_all_statement_slices
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_statement_texts AS
  SELECT * FROM kluster_all_statement_texts
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
-- next
CREATE SQL SECURITY DEFINER VIEW kluster_statement_examples AS
  SELECT * FROM kluster_all_statement_examples
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
