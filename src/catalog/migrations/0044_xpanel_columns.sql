-- The columns and types that XPanel 1.2 writes. Its sessions are not strict, so MySQL has changed values that did not fit.
-- `create_time` is in seconds since 1970.
ALTER TABLE cluster_cdc_worker
  ADD COLUMN group_name varchar(255) NULL,
  ADD COLUMN worker_param mediumtext NULL,
  MODIFY create_time bigint NULL
-- next
-- MySQL took XPanel's numbers for positions in the enum `master`. The conversion gives these positions back.
ALTER TABLE cluster_cdc_server
  MODIFY group_name varchar(255) NULL,
  MODIFY master int NOT NULL DEFAULT 0,
  MODIFY create_time bigint NULL
-- next
-- XPanel 1.2 uses the type of the alarm as the id.
ALTER TABLE cluster_alarm_user MODIFY id varchar(128) NOT NULL
-- next
-- XPanel 1.1 gives no id, and compares ids as numbers. Such a comparison is exact up to 15 digits.
ALTER TABLE cluster_alarm_user MODIFY id varchar(128) NOT NULL DEFAULT (CAST(RAND() * 1e15 AS UNSIGNED))
-- next
-- Settings of XPanel 1.2 that got a number instead of their type. They have no effect, and XPanel would save them with this
-- number again. Without them it offers its defaults. They move to another table, where their owner can look them up.
CREATE TABLE kluster_former_alarm_settings LIKE cluster_alarm_user
-- next
REPLACE INTO kluster_former_alarm_settings
  SELECT * FROM cluster_alarm_user WHERE alarm_type IS NULL AND label IS NOT NULL AND id REGEXP '^[0-9]+$'
-- next
DELETE FROM cluster_alarm_user WHERE id IN (SELECT id FROM kluster_former_alarm_settings)
