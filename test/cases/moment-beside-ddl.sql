-- The moment of a statement that calls a STABLE function: beside DDL and waits, and whatever its tables are called.

-- case: planner-begins-the-snapshot-during-a-migration
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create table z (id int primary key)
create function p(i int) returns int stable language plpgsql as $$ begin perform pg_advisory_xact_lock(1); perform count(*) from z; return (select v from s where id = i); end $$
B: select pg_advisory_lock(1)
select p(1)
B: begin; update s set v = 0; alter table s add x int
B: select pg_advisory_unlock(1)
B: select pg_sleep(1)::text
B: rollback
select * from s

-- case: large-table-truncated-meanwhile
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
insert into s select g, g from generate_series(3, 3000) g; analyze s
create function p(i int) returns int stable language plpgsql as $$ begin perform count(*) from o; perform pg_advisory_xact_lock(1); return (select count(*) from s); end $$
B: select pg_advisory_lock(1)
select p(1)
B: truncate s
B: select pg_advisory_unlock(1)

-- case: dropped-index-rolled-back-meanwhile
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
insert into s select g, g * 10 from generate_series(3, 900) g; create index s_v on s (v); analyze s
create function p(i int) returns int stable language plpgsql as $$ begin perform count(*) from o; perform pg_advisory_xact_lock(1); return (select id from s where v = i); end $$
B: select pg_advisory_lock(1)
select p(500)
B: begin; drop index s_v; rollback
B: select pg_advisory_unlock(1)

-- case: change-of-type-rolled-back-meanwhile
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function p(i int) returns int stable language plpgsql as $$ begin perform count(*) from o; perform pg_advisory_xact_lock(1); return (select v from s where id = i); end $$
B: select pg_advisory_lock(1)
select p(1)
B: begin; alter table s alter v type bigint; rollback
B: select pg_advisory_unlock(1)

-- case: failed-migration-meanwhile
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
alter table s add x int
create function p(i int) returns int stable language plpgsql as $$ begin perform count(*) from o; perform pg_advisory_xact_lock(1); return (select v from s where id = i); end $$
B: select pg_advisory_lock(1)
select p(1)
B: alter table s alter v set not null; alter table s alter x set not null
B: select pg_advisory_unlock(1)

-- case: advisory-lock-before-the-first-read
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
B: begin; select pg_advisory_xact_lock(1); update s set v = v + 1
select pg_advisory_xact_lock(1)::text, f(1)
B: commit

-- case: function-waits-for-a-table-lock
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
B: begin; lock table s; update s set v = v + 1
select f(1)
B: commit

-- case: table-name-with-a-space
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create table "user roles" (id int primary key, v int); insert into "user roles" values (1, 10), (2, 20); analyze "user roles"
create function f(i int) returns int stable language sql as $$ select v from "user roles" where id = i $$
B: begin; update t set n = n; update "user roles" set v = v + 1
update t set b = true where n = f(id)
B: commit
select * from t

-- case: function-called-as-a-field
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
K: set kluster.default_shard = 1
create table far (id int primary key, n int); insert into far values (1, 10), (2, 20); analyze far
K: set kluster.default_shard = 2
create table prices (id int primary key, v int); insert into prices values (1, 10), (2, 20); analyze prices
create function price(r far) returns int stable language sql as $$ select v from prices where id = r.id $$
create function cost_of(i int) returns int stable language sql as $$ select x.price from far x where x.id = i $$
B: begin; update far set n = n; update prices set v = v + 1
update far set n = cost_of(id)
B: commit
select * from far

-- case: function-in-a-default-argument
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function base() returns int stable language sql as $$ select v from s where id = 1 $$
create function plus(i int, b int default base()) returns int stable language plpgsql as $$ begin return i + b; end $$
create function f(i int) returns int stable language plpgsql as $$ begin return plus(i); end $$
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: check-of-one-partition
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create table r (id int primary key, n int, b bool) partition by range (id); create table r1 partition of r for values from (0) to (10); create table r2 partition of r for values from (10) to (20)
insert into r values (1, 10, null), (2, 20, null)
alter table r1 add check (n = f(id))
B: begin; update r set n = n; update s set v = v + 1
update r set b = true
B: commit
select * from r

-- case: truncated-while-an-insert-calls
create table o (id int primary key); create table s (id int primary key, v int)
insert into o values (1); insert into s select g, g from generate_series(1, 3000) g
create function p() returns int stable language plpgsql as $$ begin perform count(*) from o; perform pg_advisory_xact_lock(1); return (select count(*) from s); end $$
B: select pg_advisory_lock(1)
insert into o select p() + 100
B: truncate s
B: select pg_advisory_unlock(1)
select * from o

-- case: function-waits-for-a-truncation
create table s (id int primary key, v int); insert into s select g, g from generate_series(1, 3000) g; analyze s
create function f() returns int stable language plpgsql as $$ begin return (select count(*) from s); end $$
B: begin; lock table s
select f()
B: truncate s
B: commit

-- case: probe-of-mirrored-and-distributed-tables
create table z (id int primary key); create table m (id int primary key, v int); create table d (id int primary key, v int); create table e (id int primary key, v int)
K: alter table m set (shard = all); alter table d set (distribute_by = id, partitions = 4); alter table e set (distribute_by = id, partitions = 4)
insert into m select g, g from generate_series(1, 8) g; insert into d select g, g from generate_series(1, 8) g; insert into e select g, g from generate_series(1, 8) g; analyze m, d, e
create function p(i int) returns text stable language plpgsql as $$ begin perform pg_advisory_xact_lock(1); return concat_ws(' ', (select sum(v) from m), (select sum(d.v + m.v) from d join m using (id)), (select sum(d.v + e.v) from d join e using (id)), (select v from d where id = i), (select count(*) from d where v = (select v from m where m.id = d.id)), (select (select e.v from e where e.id = 1) + d.v from d where d.id = 1), (select count(*) from m where v >= (select max(v) from d where id = 2))); end $$
B: select pg_advisory_lock(1)
select p(1)
B: alter table z add x int
B: update m set v = v + 100; update d set v = v + 1000; update e set v = v + 10000
B: select pg_advisory_unlock(1)

-- case: table-name-with-a-dollar
create table acct$roles (id int primary key, v int); create table t (id int primary key, n int); insert into acct$roles values (1, 10), (2, 20); insert into t values (1, 0), (2, 0); analyze t
create function f(i int) returns int stable language sql as $$ select v from acct$roles where id = i $$
B: begin; update t set n = n; update acct$roles set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: table-name-that-is-truncated
create table "customer subscription entitlement assignments by billing period and region" (id int primary key, v int); create table t (id int primary key, n int)
insert into "customer subscription entitlement assignments by billing period and region" values (1, 10), (2, 20); insert into t values (1, 0), (2, 0); analyze t
create function f(i int) returns int stable language sql as $$ select v from "customer subscription entitlement assignments by billing period and region" where id = i $$
B: begin; update t set n = n; update "customer subscription entitlement assignments by billing period and region" set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: polymorphic-function-called-as-a-field
create table s (id int primary key, v int); create table t (id int primary key, n int); insert into s values (1, 10), (2, 20); insert into t values (1, 0), (2, 0); analyze s, t
create type item as (id int)
create function price(r anyelement) returns int stable language plpgsql as $$ declare k int := r.id; begin return (select v from s where id = k); end $$
create function f(i int) returns int stable language plpgsql as $$ begin return (select x.price from unnest(array[row(i)::item]) x); end $$
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: default-of-an-immutable-function
create table s (id int primary key, v int); create table t (id int primary key, n int); insert into s values (1, 10), (2, 20); insert into t values (1, 0), (2, 0); analyze s, t
create function base() returns int stable language sql as $$ select v from s where id = 1 $$
create function plus(i int, b int default base()) returns int immutable language plpgsql as $$ begin return i + b; end $$
create function f(i int) returns int stable language plpgsql as $$ begin return plus(i); end $$
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- The cluster may refuse the last row, but must not compute it for the former user.
-- case: cursor-with-the-user-as-default-of-a-definer
create role teller; grant teller to current_user
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function is_teller(i int, who text default current_user) returns bool stable security definer language plpgsql as $$ begin return who = 'teller'; end $$
create function may_see(i int) returns bool stable language plpgsql as $$ begin return is_teller(i); end $$
begin; declare c no scroll cursor for select id, may_see(id) from o order by id; fetch 1 from c
insert into log values (1)
set local role teller
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.may_see; exception when feature_not_supported then null; end $$
commit
