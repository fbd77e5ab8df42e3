-- The values of rows that `failure` hides, as a JSON array.
ALTER TABLE kluster_imports ADD COLUMN failure_values mediumtext NULL
