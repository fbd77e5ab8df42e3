-- The public keys of machines and managers, as they were when each of them was seen first. New secrets are encrypted with
-- them, so that somebody who has the old secrets does not get the new ones.
CREATE TABLE kluster_known_keys (
  -- A machine by its address, or a manager by the address and port of its API.
  owner varchar(200) CHARACTER SET ascii COLLATE ascii_bin NOT NULL PRIMARY KEY,
  public_key text CHARACTER SET ascii COLLATE ascii_bin NOT NULL
)
