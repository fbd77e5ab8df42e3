-- What a job is made of, for people: groups with their titles, beside each other or in order. Jobs from before have none.
ALTER TABLE kluster_jobs ADD COLUMN plan LONGTEXT NULL COMMENT 'JSON' AFTER prepared
