-- user_name is what a request says of itself; this is whose token or which system user it came from.
ALTER TABLE kluster_jobs ADD COLUMN submitted_by VARCHAR(255) NOT NULL DEFAULT '' AFTER user_name
