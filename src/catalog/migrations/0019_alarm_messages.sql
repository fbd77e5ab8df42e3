-- Where messages about alarms are sent. The leader sends them in order; after an error it waits until next_at.
CREATE TABLE kluster_alarm_targets (
  name VARCHAR(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin NOT NULL PRIMARY KEY,
  level ENUM('FATAL', 'ERROR', 'WARNING') NOT NULL COMMENT 'the least serious level that is sent',
  sealed_address TEXT NOT NULL COMMENT 'JSON, encrypted: it contains secrets',
  failures INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'in a row',
  next_at DATETIME(3) NULL,
  error TEXT NULL COMMENT 'of the last message; null: it was sent'
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4
-- next
-- Messages that were not sent yet.
CREATE TABLE kluster_alarm_messages (
  id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY,
  target VARCHAR(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin NOT NULL,
  alarm_id BIGINT UNSIGNED NOT NULL,
  event ENUM('opened', 'closed') NOT NULL,
  created_at DATETIME(3) NOT NULL,
  KEY target (target, id),
  FOREIGN KEY (target) REFERENCES kluster_alarm_targets (name) ON DELETE CASCADE,
  FOREIGN KEY (alarm_id) REFERENCES cluster_alarm_info (id) ON DELETE CASCADE
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4
