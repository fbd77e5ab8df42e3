-- A STABLE function reads the moment of its statement, also after a wait. So does the query that follows a change in WITH.

-- case: function-in-a-condition
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
update t set b = true where n = f(id)
B: commit
select * from t

-- case: function-that-reads-twice
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function g(i int) returns int stable language plpgsql as $$ declare a int; begin select v into a from s where id = i; perform pg_advisory_xact_lock(1); return a * 100 + (select v from s where id = i); end $$
B: begin; select pg_advisory_xact_lock(1); update s set v = v + 1
select g(1)
B: commit

-- case: function-in-distributed-tables
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
K: alter table s set (distribute_by = id, partitions = 4); alter table t set (distribute_by = id, partitions = 4)
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: query-after-an-upsert-in-with
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
B: begin; update t set n = n; update s set v = v + 1
with u as (insert into t values (1, 0) on conflict (id) do update set b = true returning id) select v from u join s using (id)
B: commit
select * from t

-- case: function-in-an-assignment
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: function-in-a-join
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(t.id) from o where o.id = t.id
B: commit
select * from t

-- case: function-in-a-policy
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
alter table t enable row level security; alter table t force row level security; create policy p on t using (n = f(id))
B: begin; update t set b = false; update s set v = v + 1
update t set b = true
B: commit
alter table t disable row level security; select * from t

-- case: function-above-a-lock
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
select id, f(id) from t for update
B: commit
select * from t

-- case: function-with-a-key
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id) where id = 1
B: commit
select * from t

-- case: function-chooses-the-partition
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
K: alter table s set (distribute_by = id, partitions = 4); alter table t set (distribute_by = id, partitions = 4)
B: begin; update t set n = n; update s set v = v + 1
update t set b = true where id = f(1) / 10 returning f(1)
B: commit
select * from t

-- case: function-in-returning
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
update t set b = true returning id, f(id)
B: commit
select * from t

-- case: function-in-returning-of-partitions
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
K: alter table s set (distribute_by = id, partitions = 4); alter table t set (distribute_by = id, partitions = 4)
B: begin; update t set n = n; update s set v = v + 1
update t set b = true returning id, f(id)
B: commit
select * from t

-- case: function-in-a-delete
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
delete from t where n = f(id)
B: commit
select * from t

-- case: function-in-a-delete-of-partitions
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
K: alter table s set (distribute_by = id, partitions = 4); alter table t set (distribute_by = id, partitions = 4)
B: begin; update t set n = n; update s set v = v + 1
delete from t returning id, f(id)
B: commit
select * from t

-- case: function-in-an-upsert
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
insert into t values (1, 0) on conflict (id) do update set n = f(excluded.id)
B: commit
select * from t

-- case: function-in-a-merge
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
merge into t using o on o.id = t.id when matched then update set n = f(o.id)
B: commit
select * from t

-- case: function-in-a-check
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
alter table t add check (n = f(id))
B: begin; update t set n = n; update s set v = v + 1
update t set b = true
B: commit
select * from t

-- case: function-that-reads-partitions-twice
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function g(i int) returns int stable language plpgsql as $$ declare a int; begin select v into a from s where id = i; perform pg_advisory_xact_lock(1); return a * 100 + (select v from s where id = i); end $$
K: alter table s set (distribute_by = id, partitions = 4); alter table t set (distribute_by = id, partitions = 4)
B: begin; select pg_advisory_xact_lock(1); update s set v = v + 1
select g(1), g(2)
B: commit

-- case: function-with-a-computed-name
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ declare a int; begin execute 'select v from ' || chr(115) || ' where id = $1' into a using i; return a; end $$
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: function-that-reads-a-view
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create view w as select * from s; create function e(i int) returns int stable begin atomic select v from w where id = i; end; create function f(i int) returns int stable security definer language sql as $$ select e(i) $$
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: function-that-was-replaced
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return 0; end $$
update t set n = n + 0 * f(id)
create or replace function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: function-with-a-loop
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ declare r record; a int := 0; begin for r in select * from s loop a := a + r.v; end loop; return a; end $$
K: alter table s set (distribute_by = id, partitions = 4); alter table t set (distribute_by = id, partitions = 4)
B: begin; update t set n = n; update s set v = v + 1
update t set n = f(id)
B: commit
select * from t

-- case: function-beside-a-volatile-one
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
create function h(i int) returns int language plpgsql as $$ begin return (select v from s where id = i); end $$
B: begin; update t set n = n; update s set v = v + 1
select id, h(id), f(id) from t for update
B: commit
select * from t

-- case: function-after-a-change-of-another-table
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update t set n = n; update s set v = v + 1
begin; insert into o values (3); update t set n = f(id)
B: commit
commit; select * from t

-- case: function-of-a-cursor
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; update s set v = v + 1
begin; declare c cursor for select id, f(id) from o order by id; fetch 1 from c
B: commit
fetch 1 from c; commit

-- case: function-waits-for-a-new-column
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language sql as $$ select v from s where id = i $$
B: begin; alter table s add column x int default 5
select f(1)
B: commit

-- case: function-waits-for-a-new-index
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function p(i int) returns int stable language plpgsql as $$ declare a int := (select count(*) from o); begin perform pg_advisory_xact_lock(1); return (select id from s where v = i); end $$
B: begin; select pg_advisory_xact_lock(1); create unique index on s (v)
select p(10)
B: commit

-- case: function-waits-for-a-rewrite
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function p(i int) returns int stable language plpgsql as $$ declare a int := (select count(*) from o); begin perform pg_advisory_xact_lock(1); return (select coalesce(max(v), 10) from s where id = i); end $$
B: begin; select pg_advisory_xact_lock(1); alter table s alter v type bigint
select p(1)
B: commit

-- case: function-waits-for-truncate
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function p(i int) returns int stable language plpgsql as $$ declare a int := (select count(*) from o); begin perform pg_advisory_xact_lock(1); return (select count(*) from s); end $$
insert into s select g, g from generate_series(3, 50000) g; analyze s
B: begin; select pg_advisory_xact_lock(1); truncate s
select p(1)
B: commit

-- case: function-waits-for-an-undone-migration
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function p(i int) returns int stable language plpgsql as $$ declare a int := (select count(*) from o); begin return (select v from s where id = i); end $$
B: begin; update s set v = 0; alter table s add column x int
select p(1)
B: rollback

-- case: subquery-after-an-upsert-in-with
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
K: alter table s set (distribute_by = id, partitions = 4); alter table t set (distribute_by = id, partitions = 4)
B: begin; update t set n = n; update s set v = v + 1
with u as (insert into t values (1, 0) on conflict (id) do update set b = true returning id) select (select v from s where s.id = u.id) from u
B: commit
select * from t

-- case: query-after-an-update-in-with
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
B: begin; update t set n = n; update s set v = v + 1
with u as (update t set b = true where id = 1 returning id) select v from u join s using (id)
B: commit
select * from t

-- case: query-after-a-skipped-insert
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
B: begin; insert into t values (3, 30)
with u as (insert into t values (3, 0) on conflict do nothing returning id) select id from u union all select id from t where id = 3
B: commit
select * from t

-- case: function-waits-for-drop-column
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
alter table s add x int
B: begin; alter table s drop x
select id, f(id) from o
B: commit

-- case: cursor-own-changes-union
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
begin; insert into t values (3, 30); insert into o values (3); declare c no scroll cursor for select id, f(1) from o union all select n, 0 from t
B: update t set n = n + 1 where id = 1
fetch all from c
commit

-- case: trigger-query-ends-moment
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create function g(i int) returns int stable language plpgsql as $$  begin return (select count(*) from o); end $$
create function tr() returns trigger language plpgsql as $$ begin perform g(1); return new; end $$; create trigger tr before update of b on t for each row execute function tr()
B: begin; update t set n = n; update s set v = v + 1
update t set n = (select v from s where s.id = t.id), b = true
B: commit
select * from t

-- case: altered-table-ends-moment-of-caller
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create function g(i int) returns int stable language plpgsql as $$  begin perform pg_advisory_xact_lock(1); return (select count(*) from o); end $$
B: begin; select pg_advisory_xact_lock(1); alter table o add x int; update s set v = v + 1
select id, g(id), case when g(id) > 0 then (select v from s where s.id = t.id) end from t
B: commit

-- case: ddl-meanwhile-dropint
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
alter table s add x int
create function p(i int) returns int stable language plpgsql as $$ declare a int := (select count(*) from o); begin perform pg_advisory_xact_lock(1); return (select max(v) from s where v > i); end $$
B: begin; select pg_advisory_xact_lock(1); alter table s drop x
select p(1)
B: commit

-- case: ddl-meanwhile-dropexpr
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create index e on s ((v + 1))
create function p(i int) returns int stable language plpgsql as $$ declare a int := (select count(*) from o); begin perform pg_advisory_xact_lock(1); return (select max(v) from s where v > i); end $$
B: begin; select pg_advisory_xact_lock(1); drop index e
select p(1)
B: commit

-- case: ddl-meanwhile-dropunique
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
alter table s add x text unique
create function p(i int) returns int stable language plpgsql as $$ declare a int := (select count(*) from o); begin perform pg_advisory_xact_lock(1); return (select max(v) from s where v > i); end $$
B: begin; select pg_advisory_xact_lock(1); alter table s drop constraint s_x_key
select p(1)
B: commit

-- case: cursor-own-changes-subquery
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
begin; insert into t values (3, 30); declare c no scroll cursor for select id, f(1), case when id = 2 then (select sum(n) from t) end from o order by id
fetch 1 from c
B: update t set n = n + 1 where id = 1
fetch all from c
commit

-- case: cursor-with-policy-own-changes
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
alter table t enable row level security; alter table t force row level security; create policy p on t using (f(1) > 0)
begin; insert into t values (3, 30); declare c no scroll cursor for select n from t where id = 1 union all select n from t where id = 2
B: update t set n = n + 1 where id < 3
fetch all from c; commit

-- case: trigger-with-ends-moment
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create function tr() returns trigger language plpgsql as $$ begin with x as (delete from o where id = 9 returning id) insert into o select id + 10 from x; return new; end $$; create trigger tr before update of b on t for each row execute function tr()
B: begin; update t set n = n; update s set v = v + 1
update t set n = (select v from s where s.id = t.id), b = true
B: commit
select * from t

-- case: trigger-policy-ends-moment
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
alter table o enable row level security; alter table o force row level security; create policy p on o using (f(1) > 0)
create function tr() returns trigger language plpgsql as $$ begin insert into o values (new.id + 10); return new; end $$; create trigger tr before update of b on t for each row execute function tr()
B: begin; update t set n = n; update s set v = v + 1
update t set n = (select v from s where s.id = t.id), b = true
B: commit
select * from t

-- case: caught-error-altered-twice
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create or replace function f(i int) returns int stable language plpgsql as $$ declare r int; begin select v into r from s where id = i; if i = 1 then raise no_data_found; end if; return r; exception when no_data_found then return -1; end $$
B: select pg_advisory_lock(1), pg_advisory_lock(2)
select pg_advisory_xact_lock(1)::text, f(1), pg_advisory_xact_lock(2)::text, f(2)
B: alter table o add z int
B: select pg_advisory_unlock(1)
B: select pg_sleep(0.3)::text
B: alter table s drop constraint s_pkey
B: select pg_advisory_unlock(2)

-- case: grant-meanwhile-function-leaves-snapshot
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create function w(i int) returns int stable language plpgsql as $$ begin perform pg_advisory_xact_lock(1); return i + (select v from s where id = 1); end $$
B: select pg_advisory_lock(1)
select w(o.id), (select v from s where s.id = o.id) from o
B: grant select on s to public
B: update s set v = v + 1
B: select pg_advisory_unlock(1)

-- case: grant-ends-moment-of-subquery-by-join
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create table z (id int primary key)
create function w(i int) returns int stable language plpgsql as $$ begin perform pg_advisory_xact_lock(1); return i + (select count(*) from z) + (select count(*) from z where id > 1); end $$
B: select pg_advisory_lock(1)
select (select v from s where s.id = x) from (select w(1) x offset 0) q, o where o.id = 1
B: grant select on z to public
B: update s set v = v + 1
B: select pg_advisory_unlock(1)
