import type { SqlAddress } from '../../../src/base/engines/sql.ts';

const waitsHere = 'SELECT pid, wait_event_type, wait_event, pg_blocking_pids(pid) FROM pg_stat_activity';

/** In seconds; a session learns with some delay that another compute node has released a lock. */
const releaseSeconds = 0.3;

/**
 * The tester asks a function whether a session waits for a lock, and this function knows only the locks of PostgreSQL. These statements
 * replace it on the first compute node. `other`: the second one, if sessions are there too; all run on this machine, so
 * their process ids differ.
 *
 * - A session waits on a shard if the shards have as many waiting transactions as there are sessions that wait for an answer.
 * - It waits in the cluster if it waits for a lock that no session of its own node holds, and still does so a moment later.
 */
export function findWaits(other?: SqlAddress): readonly string[] {
  const waitsThere =
    other === undefined
      ? ''
      : `IF tester.dblink_get_connections() IS NULL THEN
           PERFORM tester.dblink_connect('other', 'host=${other.hostaddr} port=${String(other.port)} dbname=postgres user=${other.user} password=${other.password}');
         END IF;
         RETURN QUERY SELECT * FROM tester.dblink('other', '${waitsHere}') AS waits(a int, b text, c text, d int[]);`;
  return [
    'SET kluster.local_ddl = on',
    // PostgreSQL finds a built-in function by its OID, whatever the catalog says about its body.
    `DO $$ BEGIN IF to_regproc('is_blocked_here') IS NULL THEN
       ALTER FUNCTION pg_isolation_test_session_is_blocked RENAME TO is_blocked_here; END IF; END $$`,
    'CREATE SCHEMA IF NOT EXISTS tester',
    'CREATE EXTENSION IF NOT EXISTS dblink SCHEMA tester',
    `CREATE OR REPLACE FUNCTION pg_catalog.session_waits() RETURNS TABLE (id int, kind text, event text, blockers int[])
       LANGUAGE plpgsql AS $$ BEGIN RETURN QUERY ${waitsHere}; ${waitsThere} END $$`,
    `CREATE OR REPLACE FUNCTION pg_catalog.pg_isolation_test_session_is_blocked(asked int, sessions int[]) RETURNS boolean
       LANGUAGE plpgsql AS $$
       DECLARE own record;
       BEGIN
         SELECT * INTO own FROM session_waits() WHERE id = asked;
         IF own.blockers && sessions THEN RETURN true; END IF;
         IF own.kind = 'Lock' THEN
           PERFORM pg_sleep(${String(releaseSeconds)});
           RETURN EXISTS (SELECT FROM session_waits() WHERE id = asked AND kind = 'Lock');
         END IF;
         RETURN (
           SELECT bool_or(id = asked) AND count(*) <= (
             SELECT sum(answer[1]::int) FROM kluster.shards() AS shard, kluster.query_on_shard(shard.id::int,
               'SELECT COUNT(DISTINCT REQUESTING_THREAD_ID) FROM performance_schema.data_lock_waits') AS answer)
             FROM session_waits() WHERE id = ANY (sessions) AND event IN ('Extension', 'AppendReady', 'transactionid')) IS TRUE;
       END $$`,
  ];
}
