-- Existing programs look here for the state of a restore. It follows from the job, so both are always the same.
DROP TABLE restore_log
-- next
CREATE SQL SECURITY DEFINER VIEW restore_log AS
  SELECT CAST(2 * job.id + part.number AS UNSIGNED) AS id,
         job.id AS general_log_id,
         CAST(part.restore_type AS CHAR(50)) AS restore_type,
         job.when_started,
         job.when_ended,
         job.status,
         job.job_info,
         job.memo
    FROM cluster_general_job_log AS job
    JOIN (SELECT 0 AS number, 'shard' AS restore_type UNION ALL SELECT 1, 'compute') AS part
   WHERE job.job_type = 'cluster_restore'
