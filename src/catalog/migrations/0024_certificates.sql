-- Machines whose database servers all have proved their identity with a certificate of the installation.
CREATE TABLE kluster_certificates (
  hostaddr varchar(192) CHARACTER SET ascii COLLATE ascii_bin NOT NULL PRIMARY KEY,
  valid_until datetime NOT NULL
)
