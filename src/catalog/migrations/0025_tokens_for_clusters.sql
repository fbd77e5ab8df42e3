-- Ids of the clusters for which the token is; NULL: for the whole installation.
ALTER TABLE kluster_tokens ADD COLUMN clusters json NULL
-- next
-- Ids of the clusters that the parameters of the job name; NULL: unknown, as for the jobs of earlier versions.
ALTER TABLE kluster_jobs ADD COLUMN clusters json NULL
