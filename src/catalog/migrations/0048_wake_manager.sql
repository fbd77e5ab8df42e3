-- Compute nodes call it after they have written a request. It ends the sleep of the leader's connection
-- (src/control/catalog/database/listener.ts).
CREATE PROCEDURE kluster_wake_manager()
  SQL SECURITY DEFINER
BEGIN
  DECLARE listener bigint unsigned DEFAULT IS_USED_LOCK(CONCAT('kluster_wake/', LEFT(SHA2(DATABASE(), 256), 40)));
  -- ER_NO_SUCH_THREAD: the connection has just ended.
  DECLARE CONTINUE HANDLER FOR 1094 BEGIN END;
  IF listener IS NOT NULL THEN
    KILL QUERY listener;
  END IF;
END
