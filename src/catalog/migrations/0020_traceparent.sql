-- The trace of the request (W3C Trace Context), so that a job is found from the traces of the program that asked for it.
ALTER TABLE kluster_jobs ADD COLUMN traceparent CHAR(55) CHARACTER SET ascii COLLATE ascii_bin NULL AFTER submitted_by
