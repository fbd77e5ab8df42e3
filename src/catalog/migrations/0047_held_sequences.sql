-- The compute node that has unused values of a sequence: compute/src/definitions/sequences/sequence_row.h.
ALTER TABLE kluster_all_shared_sequences
  ADD COLUMN holder int unsigned NOT NULL DEFAULT 0,
  ADD COLUMN recall bigint unsigned NOT NULL DEFAULT 0,
  ADD COLUMN has_blocks tinyint NOT NULL DEFAULT 0,
  ADD KEY recalled (cluster_id, holder, recall)
-- next
CREATE OR REPLACE SQL SECURITY DEFINER VIEW kluster_shared_sequences AS
  SELECT * FROM kluster_all_shared_sequences
   WHERE cluster_id = CAST(SUBSTRING_INDEX(SUBSTRING_INDEX(USER(), '@', 1), 'kluster_compute_', -1) AS UNSIGNED)
  WITH CHECK OPTION
