-- The inner scan of a nested loop keeps its rows from its second run on. Locks and writes start all scans that have not begun.

-- case: row-locks
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
select o.id, i.id from o left join i on i.k < o.k where o.id > 2 or i.id = 2 for update of o

-- case: row-locks-first-in-the-third-run
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
select o.id, i.id from o join i on i.k + o.k in (45, 55) and o.k + i.id > 31 for key share skip locked
select o.id, i.id from o join i on i.k + o.k > 44 for update limit 9

-- case: a-function-that-writes
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
create function noted(a int, b int) returns int language sql as 'insert into log values (a, b) returning a'
select o.id, i.id, noted(o.id, i.id) from o left join i on i.k < o.k
select * from log

-- case: a-function-that-writes-into-the-inner-table
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
create function bump(a int) returns int language sql as 'update i set k = k + 100 where id = a returning a'
select o.id, i.id, i.k, case when o.id = 3 then bump(i.id) end from o left join i on i.k < o.k
select * from i

-- case: insert-select
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
insert into log select o.id, i.id from o left join i on i.k < o.k returning *
select * from log

-- case: insert-select-with-a-trigger
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
create table copy (a int, b int); create function copied() returns trigger language plpgsql as 'begin insert into copy values (new.a, new.b); return new; end'
create trigger copied before insert on log for each row execute function copied()
insert into log select o.id, i.id from o left join i on i.k < o.k
select * from log
select * from copy

-- case: a-loop-that-writes
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
do $$ declare r record; begin for r in select o.id a, i.id b from o cross join generate_series(1, 30) left join i on i.k < o.k loop insert into log values (r.a, r.b); end loop; end $$
select a, b, count(*) from log group by 1, 2

-- case: a-cursor
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
begin; declare c cursor for select o.id, i.id from (select * from o order by id) o left join (select * from i order by id) i on i.k < o.k order by 1; move 4 from c
insert into log values (1, 1)
move all from c
commit

-- case: update-from
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
update o set k = o.k + 1 from i where i.k + o.k > 50 returning o.*
delete from o using i where i.k + o.k > 60 returning o.id
select * from o

-- case: subquery
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
create function noted(a int, b int) returns int language sql as 'insert into log values (a, b) returning a'
select id, array(select noted(o.id, i.id) from i where i.k + 0 < o.k + length(md5(i.id::text)) - 32) from o
select * from log

-- case: partitions
create table o (id int primary key, k int); create table i (id int primary key, k int); create table log (a int, b int)
insert into o values (1, 10), (2, 20), (3, 30), (4, 40); insert into i values (1, 5), (2, 15), (3, 25)
set enable_material = off; set enable_hashjoin = off; set enable_mergejoin = off; set join_collapse_limit = 1
K: alter table i set (distribute_by = id, partitions = 2)
create function noted(a int, b int) returns int language sql as 'insert into log values (a, b) returning a'
select o.id, i.id, noted(o.id, i.id) from o left join i on i.k < o.k
select o.id, i.id from o join i on i.k + o.k > 44 for share skip locked
select * from log
