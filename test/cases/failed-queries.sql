-- A cursor or SQL function that has failed leaves nothing for later statements, although PostgreSQL keeps its memory.

-- case: failed-insert-returns-after-a-commit-in-do
create table o (id int primary key); create table t (id int primary key, n int)
create function w() returns int language sql as $$ insert into t select g, 10 / (3 - g) from generate_series(1, 3) g returning id $$
do $$ declare x int; begin begin x := w(); exception when division_by_zero then null; end; commit; for i in 1..4 loop begin insert into o values (i); begin perform count(*) from t; exception when division_by_zero then null; end; exception when division_by_zero then null; end; end loop; end $$
select * from t
select * from o

-- case: failed-insert-returns-after-a-rollback-in-do-distributed
create table o (id int primary key); create table t (id int primary key, n int)
K: alter table t set (distribute_by = id, partitions = 4)
create function w() returns int language sql as $$ insert into t select g, 1000 / (30 - g) from generate_series(1, 30) g returning id $$
do $$ declare x int; begin begin x := w(); exception when division_by_zero then null; end; rollback; for i in 1..4 loop begin insert into o values (i); begin perform count(*) from t; exception when division_by_zero then null; end; exception when division_by_zero then null; end; end loop; end $$
select * from t
select * from o

-- case: failed-update-returns-after-a-commit-in-do
create table o (id int primary key); create table t (id int primary key, n int); insert into t values (1, 0), (2, 0), (3, 0); analyze t
create function boom(i int) returns int immutable language plpgsql as $$ begin return 10 / (3 - i); end $$
create function w() returns int language sql as $$ update t set n = boom(id); select 1 $$
do $$ declare x int; begin begin x := w(); exception when division_by_zero then null; end; commit; for i in 1..4 loop begin insert into o values (i); begin perform count(*) from t; exception when division_by_zero then null; end; exception when division_by_zero then null; end; end loop; end $$
select * from t
select * from o

-- case: failed-delete-returns-after-a-commit-in-do
create table o (id int primary key); create table t (id int primary key, n int); insert into t values (1, 0), (2, 0), (3, 0); analyze t
create function boom(i int) returns int immutable language plpgsql as $$ begin return 10 / (3 - i); end $$
create function w() returns int language sql as $$ delete from t where id > 0 returning boom(id) $$
create function v() returns int language sql as $$ delete from t where boom(id) > 0; select 1 $$
do $$ declare x int; begin begin x := w(); exception when division_by_zero then null; end; begin x := v(); exception when division_by_zero then null; end; commit; for i in 1..4 loop begin insert into o values (i); begin update t set n = n + 1; exception when division_by_zero then null; end; exception when division_by_zero then null; end; end loop; end $$
select * from t

-- case: batch-job-skips-a-failed-item-and-commits-each
create table log (id int primary key); create table t (item int, line int, n int, primary key (item, line))
create function load_item(i int) returns int language sql as $$ insert into t select i, g, 100 / (i * 10 + g - 23) from generate_series(1, 3) g returning line $$
do $$ declare x int; begin begin x := load_item(2); exception when division_by_zero then null; end; commit; for i in 3..5 loop begin insert into log values (i); x := load_item(i); exception when division_by_zero then null; end; commit; end loop; end $$
select * from t
select * from log

-- case: failed-insert-forbids-ddl-after-a-commit-in-do
create table t (id int primary key, n int)
create function w() returns int language sql as $$ insert into t select g, 10 / (3 - g) from generate_series(1, 3) g; select 1 $$
do $$ declare x int; begin begin x := w(); exception when division_by_zero then null; end; commit; begin alter table t add x int; exception when duplicate_column then null; end; end $$
select * from t

-- case: failed-update-in-a-function-forbids-later-ddl
create table o (id int primary key); create table t (id int primary key, n int); insert into t values (1, 0), (2, 0), (3, 0); analyze t
create function boom(i int) returns int immutable language plpgsql as $$ begin return 10 / (3 - i); end $$
create function w() returns int language sql as $$ update t set n = boom(id); select 1 $$
create function try_w() returns int language plpgsql as $$ begin return w(); exception when division_by_zero then return -1; end $$
begin; select try_w()
insert into o values (1)
alter table o add x int
commit
select * from o

-- case: failed-insert-in-a-function-raises-later-needless-errors
create table e (id int primary key, v int); create table t (id int primary key, n int); insert into t values (1, 0)
create function bad() returns int stable language plpgsql as $$ begin raise exception 'no tenant'; end $$
create function w() returns int language sql as $$ insert into t values (1, 1); select 1 $$
create function try_w() returns int language plpgsql as $$ begin return w(); exception when unique_violation then return -1; end $$
select * from e where v + bad() = 1
begin; select try_w()
select * from e where v + bad() = 1
insert into t values (2, 2)
commit
select * from t

-- case: failed-insert-in-a-function-before-the-first-large-object
create table docs (id int primary key, body oid); create table t (id int primary key, n int); insert into t values (1, 0)
create function w() returns int language sql as $$ insert into t values (1, 1); select 1 $$
create function try_w() returns int language plpgsql as $$ begin return w(); exception when unique_violation then return -1; end $$
begin; select try_w()
insert into docs values (1, lo_from_bytea(0, 'abc'))
commit
select id, encode(lo_get(body), 'escape') from docs

-- case: failed-insert-in-a-function-before-a-migration
create table t (id int primary key, n int); insert into t values (1, 0)
create function w() returns int language sql as $$ insert into t values (1, 1); select 1 $$
create function try_w() returns int language plpgsql as $$ begin return w(); exception when unique_violation then return -1; end $$
begin; insert into t values (2, 2); select try_w()
create table child (id int primary key, t_id int references t on delete cascade); insert into child values (1, 2)
alter table t alter n type text
truncate child
commit
select * from t; select * from child

-- case: failed-cursor-leaves-a-large-result
create table big (id int primary key, pad text); insert into big select g, repeat(md5(g::text), 6) from generate_series(1, 20000) g; analyze big
create function boom(i int) returns int immutable language plpgsql as $$ begin return 10 / (3 - i); end $$
set work_mem = '64kB'
begin; declare c no scroll cursor for select id, pad, boom(id) from big; fetch 1 from c; savepoint a
fetch 10 from c
rollback to a
select count(*) from big
savepoint b; update big set pad = 'x' where id = 1; release b
close c
commit
select count(*), min(length(pad)) from big

-- case: failed-cursor-leaves-a-large-result-of-a-writer
create table big (id int primary key, pad text); insert into big select g, repeat(md5(g::text), 6) from generate_series(1, 20000) g; analyze big
create function boom(i int) returns int immutable language plpgsql as $$ begin return 10 / (3 - i); end $$
create function read_some(c refcursor) returns int language plpgsql as $$ declare r record; begin for i in 1..10 loop fetch c into r; end loop; return 0; exception when division_by_zero then return -1; end $$
set work_mem = '64kB'
begin; insert into big values (20001, 'new'); declare c no scroll cursor for select id, pad, boom(id) from big
select read_some('c')
insert into big values (20002, 'newer')
savepoint a; select count(*) from big; rollback to a
commit
select count(*) from big

-- case: failed-cursor-leaves-large-results-of-partitions
create table big (id int primary key, pad text)
K: alter table big set (distribute_by = id, partitions = 4)
insert into big select g, repeat(md5(g::text), 6) from generate_series(1, 20000) g; analyze big
create function boom(i int) returns int immutable language plpgsql as $$ begin return 10 / (i - i); end $$
set work_mem = '64kB'
begin; declare c no scroll cursor for select id, pad, boom(id) from big; savepoint a
fetch 10 from c
rollback to a
update big set pad = 'x' where id < 9
savepoint b; select count(*) from big where pad = 'x'; rollback to b
commit
select count(*) from big where pad = 'x'

-- case: failed-start-forbids-ddl-after-a-commit-in-do
create table t (id int primary key, n int); create table p (id int primary key) partition by range (id); create table p1 partition of p for values from (0) to (10); create table p2 partition of p for values from (10) to (20)
create function bad() returns int stable language plpgsql as $$ begin if current_setting('app.armed', true) = 'on' then raise division_by_zero; end if; return 1; end $$
create function w() returns int language sql as $$ with a as (insert into t values (1, 1) returning id) select count(*)::int from p where id = bad() $$
set app.armed = 'on'
do $$ declare x int; begin begin x := w(); exception when division_by_zero then null; end; commit; begin alter table t add x int; exception when duplicate_column then null; end; end $$
select * from t

-- case: failed-insert-returns-after-a-commit-in-a-procedure
create table o (id int primary key); create table t (id int primary key, n int)
create function w() returns int language sql as $$ insert into t select g, 10 / (3 - g) from generate_series(1, 3) g returning id $$
create procedure job() language plpgsql as $$ declare x int; begin for i in 1..4 loop begin insert into o values (i); x := w(); exception when division_by_zero then perform count(*) from t; end; commit; end loop; end $$
call job()
select * from t
select * from o

-- case: failed-cursor-leaves-its-snapshot
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create function h(i int) returns int language plpgsql as $$ begin return (select v from s where id = i); end $$
begin; declare c no scroll cursor for select f(g), 10 / (2 - g) from generate_series(1, 2) g; savepoint a
fetch all from c
rollback to a
B: update s set v = v + 1 -- at once
select v from s where id = 1
select h(2)
commit

-- case: failed-cursor-leaves-its-snapshot-aside
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create function h(i int) returns int language plpgsql as $$ begin return (select v from s where id = i); end $$
begin; insert into o values (3); declare c no scroll cursor for select f(g), 10 / (2 - g) from generate_series(1, 2) g; savepoint a
fetch all from c
rollback to a
B: update s set v = v + 1; insert into s values (3, 30) -- at once
select v from s where id = 1
select h(2)
insert into t select id + 10, v from s
commit; select * from t

-- case: caught-error-of-sql-function-takes-later-moments
create table o (id int primary key); create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze o, s, t
create function f(i int) returns int stable language plpgsql as $$ begin return (select v from s where id = i); end $$
create function q(i int) returns int stable language sql as $$ select 100 / (f(id) - 10) from o where id = i $$
create function try_q(i int) returns int language plpgsql as $$ begin return q(i); exception when division_by_zero then return -1; end $$
begin; insert into o values (3); select try_q(1)
B: update s set v = v + 100
B: begin; update t set n = n; update s set v = v + 1
do $$ begin update t set n = f(id); end $$
B: commit
commit; select * from t

-- case: failed-cursor-over-two-tables
create table s (id int primary key, v int); create table t (id int primary key, n int)
insert into s values (1, 10), (2, 20); insert into t values (1, 10), (2, 20); analyze s, t
begin; insert into t values (3, 30); declare c no scroll cursor for select 10 / (2 - a.id - (random() * 0)::int) from s a union all select v from s; savepoint a
fetch all from c
rollback to a
B: update s set v = v + 1 -- at once
select v from s where id = 1
select v from s where id = 2
commit

-- case: cursor-loop-under-the-name-of-a-closed-held-cursor
create table s (id int primary key); create table t (id int primary key); insert into s values (1), (2), (3)
do $$ declare c no scroll cursor for select id from s order by id; begin execute 'declare c cursor with hold for select 1'; execute 'close c'; c := 'c'; for r in c loop rollback; insert into t values (r.id); commit; end loop; end $$
select * from t

-- case: set-function-of-a-caught-block-loses-a-later-insert
K: set kluster.default_shard = 1
create table s (id int primary key); create table t (id int primary key); insert into s values (1), (2), (3)
create function items() returns setof int language sql as $$ select 0 union all select id from s $$
do $$ declare c no scroll cursor for select items(); x int; begin insert into t values (1); open c; begin fetch c into x; raise exception 'skip'; exception when raise_exception then null; end; insert into t values (2); begin insert into t values (3); raise exception 'undo'; exception when raise_exception then null; end; close c; end $$
select * from t
