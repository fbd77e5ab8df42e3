-- Tokens of the API that were created while the installation ran; those of config.json are not here.
CREATE TABLE kluster_tokens (
  name varchar(128) NOT NULL PRIMARY KEY,
  role enum('viewer', 'operator', 'admin') NOT NULL,
  sha256 char(64) CHARACTER SET ascii NOT NULL UNIQUE KEY,
  created_by varchar(255) NOT NULL,
  created_at timestamp(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
  -- NULL: never.
  expires_at timestamp(6) NULL
)
-- next
-- Who asked for which change. Rows are only added.
CREATE TABLE kluster_audit (
  -- Without gaps.
  id bigint unsigned NOT NULL PRIMARY KEY,
  -- JSON as text, because the code is of exactly these characters.
  entry mediumtext NOT NULL,
  -- Of this row and the code of the one before, made with a key that is not in this database.
  code char(43) CHARACTER SET ascii NOT NULL
)
