-- case: commit-fails-after-the-shards-have-committed
create table pay (id int primary key)
begin; insert into pay values (1); create temp table head (id int primary key) on commit delete rows; create temp table line (id int references head)
commit
select * from pay
B: select * from pay

-- case: held-cursor-survives-failed-commit
create table p (id int primary key); create table c (id int primary key, p int references p deferrable initially deferred)
begin; insert into c values (1, 7); declare k cursor with hold for select * from c
commit
select name from pg_cursors
fetch all from k

-- case: deferred-trigger-reads-cursor-of-transaction
create table t (id int primary key); create table log (n int)
create function f() returns trigger language plpgsql as $$ declare k refcursor := 'k'; n int; begin fetch k into n; insert into log values (n); return null; end $$
create constraint trigger f after insert on t deferrable initially deferred for each row execute function f()
begin; declare k cursor for select 42; insert into t values (1)
commit
select * from log

-- case: held-cursor-is-filled-before-deferred-trigger
create table t (id int primary key); create table log (n int)
create function f() returns trigger language plpgsql as $$ begin insert into log values (new.id); return null; end $$; create function logged() returns bigint language plpgsql as $$ begin return (select count(*) from log); end $$
create constraint trigger f after insert on t deferrable initially deferred for each row execute function f()
begin; insert into t values (1); declare k cursor with hold for select logged(); commit
fetch all from k

-- case: parallel-worker-misses-own-rows
create table t (id int primary key); insert into t values (1)
create function n() returns bigint language plpgsql stable parallel safe as $$ begin return (select count(*) from t); end $$
select set_config(name, 'on', false) from pg_settings where name in ('force_parallel_mode', 'debug_parallel_query')
select n()
begin; insert into t values (2)
select n()
commit

-- case: parallel-scan-of-view-leaves-snapshot
create table rate (id int primary key, v int); insert into rate values (1, 10)
create materialized view m as select g from generate_series(1, 20) g
create function rate_of(int) returns int language plpgsql stable parallel safe as $$ begin return (select v from rate); end $$
set parallel_setup_cost = 0; set parallel_tuple_cost = 0; set min_parallel_table_scan_size = 0; set parallel_leader_participation = off
begin isolation level repeatable read; select v from rate
B: update rate set v = 0
select count(*) from m where rate_of(g) = 10
commit

-- case: snapshot-after-create-temp-table
create table t (id int primary key, v int); insert into t values (1, 1)
begin isolation level repeatable read; create temp table scratch (n int)
B: update t set v = 2
select v from t
update t set v = v + 10
commit
select v from t

-- case: snapshot-after-prepare-or-do
create table t (id int primary key)
begin isolation level repeatable read; prepare q as select count(*) from t
B: insert into t values (1)
execute q
commit
begin isolation level serializable; do $$ begin null; end $$
B: insert into t values (2)
execute q
commit

-- case: snapshot-of-function-outside-block
create table t (id int primary key, v int); insert into t values (1, 1)
create function f() returns int language plpgsql as $$ begin perform pg_advisory_xact_lock(5); return (select v from t); end $$
B: set default_transaction_isolation = 'repeatable read'
begin; select pg_advisory_xact_lock(5); update t set v = 2
B: select f()
commit

-- case: unread-rows-block-ddl-after-commit
create table doc (id int primary key, body text); insert into doc select g, repeat(md5(g::text), 400) from generate_series(1, 3000) g
begin; declare k no scroll cursor for select md5(body) from doc; move 1 in k; close k; commit
B: set lock_timeout = '3s'
B: alter table doc add column n int
B: select count(n) from doc

-- case: advisory-lock-that-is-not-replaced
create operator ### (leftarg = int, rightarg = int, function = pg_try_advisory_lock); create aggregate lock_least(bigint) (sfunc = int8smaller, stype = bigint, finalfunc = pg_try_advisory_lock)
select 1 ### all (array[1, 2]); select lock_least(g) from generate_series(7, 9) g
B: select pg_try_advisory_lock(1, 2), pg_try_advisory_lock(7)

-- case: try-upgrade-passes-waiter
select pg_advisory_lock_shared(1)
B: select pg_advisory_lock(1)
select pg_try_advisory_lock(1)
select pg_advisory_unlock_all()

-- case: values-follow-the-column-name
create role clerk; grant clerk to current_user
create table t (id int primary key, a text, b text); insert into t select g, 'hidden', 'shown' from generate_series(1, 40) g; grant select (b) on t to clerk
B: begin; select count(*) from t
analyze t
B: lock table t in share mode; alter table t rename a to x; alter table t rename b to a; alter table t rename x to b
B: commit
create table u (id int primary key); insert into u select generate_series(1, 2000); analyze u
B: alter table u alter id type bigint
B: set role clerk; select count(*) from pg_stats where tablename = 't' and most_common_vals::text like '%hidden%'

-- case: write-skew-through-read-only-function
create table duty (id int primary key, is_on bool); insert into duty values (1, true), (2, true)
create function on_duty() returns bigint language sql set transaction_read_only = on as 'select count(*) from duty where is_on'
begin isolation level serializable; select on_duty()
B: begin isolation level serializable; select on_duty(); update duty set is_on = false where id = 2; commit
update duty set is_on = false where id = 1; commit
rollback
select * from duty order by id

-- case: snapshot-lost-by-ddl-that-does-nothing
create table t (id int primary key, v int); insert into t values (1, 1)
begin isolation level repeatable read; select 1
B: update t set v = 2
drop view if exists nothing cascade
select v from t
commit
begin isolation level repeatable read; select 1
B: update t set v = 3
create table if not exists t (id int primary key, v int)
select v from t
commit
