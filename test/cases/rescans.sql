-- Scans that run again, because of their own parameters or those of a node above them, all read the moment of their statement.

-- case: insert-reads-two-moments
create table o (id int primary key); create table s (v int); create table log (a int primary key, b int)
insert into o select generate_series(1, 3000); insert into s values (10); insert into log values (1, 0); analyze o, s
B: begin; delete from log; update s set v = 11
insert into log select id, (select sum(v) from s where o.id > 0) from o
B: commit
select b, count(*) from log group by 1

-- case: cursor-reads-two-moments
create table o (id int primary key); create table s (v int); insert into o values (1), (2), (3); insert into s values (10)
begin; declare c no scroll cursor for select (select sum(v) from s where o.id > 0) from o; fetch 1 c
select count(*) from o
B: update s set v = 11
fetch all c
commit

-- case: an-update-does-not-change-the-rows-that-its-function-inserts
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 20000) g; analyze o, s
create function added(id int, k int) returns int language sql as 'insert into s select -id, k + 1, 0 where id > 0; select 1'
begin isolation level repeatable read
K: do $r$ begin update s set n = added(s.id, s.k) from o where s.k = o.id; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
select count(*), sum(n) from s; commit

-- case: a-locking-loop-changes-its-own-rows
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 20000) g; analyze o, s
begin isolation level repeatable read; update s set n = 1 where id < 40; insert into s values (-1, 29, 0)
do $$ declare r record; begin for r in select s.id, s.k from (select * from o order by id) o join s on s.k = o.id for update of s loop update s set n = n + 1 where id = r.id; insert into s values (r.id + 30000, 0, 0); end loop; end $$
select count(*), sum(n) from s; commit

-- case: a-locking-cursor-returns-no-later-insert
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 20000) g; analyze o, s
begin; update s set n = 1 where id = 20000
declare c cursor for select s.id, s.k from (select * from o order by id) o join s on s.k = o.id for update of s
insert into s values (-1, 30, 0)
K: do $r$ declare c refcursor = 'c'; begin move forward all from c; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
rollback

-- case: a-locking-cursor-returns-no-later-update
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 20000) g; analyze o, s
begin isolation level repeatable read
declare c cursor for select s.id, s.k from (select * from o order by id) o join s on s.k = o.id for update of s
update s set k = 30 where id = 500
K: do $r$ declare c refcursor = 'c'; begin move forward all from c; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
rollback

-- case: cursor-recursion
create table o (id int primary key, k int); create table s (id int primary key, v int); create table log (a int primary key, b int)
insert into o select g, g from generate_series(1, 4) g; insert into s values (1, 10), (2, 20); analyze o, s
begin; declare c no scroll cursor for with recursive r(n, t) as (select 1, 0 union all select n + 1, s.v from r join s on s.id = 1 where n < 4) select * from r; move 1 c
select count(*) from log
B: update s set v = v + 1
fetch all c
commit

-- case: cursor-subquery-over-group
create table o (id int primary key, k int); create table s (id int primary key, v int); create table log (a int primary key, b int)
insert into o select g, g from generate_series(1, 4) g; insert into s values (1, 10), (2, 20); analyze o, s
begin; declare c no scroll cursor for select (select max(t) from (select id, sum(v) t from s group by id order by 2 desc limit 5) x where x.t > o.k) from o; move 1 c
select count(*) from log
B: update s set v = v + 1
fetch all c
commit

-- case: cursor-hashed-subplan
create table o (id int primary key, k int); create table s (id int primary key, v int); create table log (a int primary key, b int)
insert into o select g, g from generate_series(1, 4) g; insert into s values (1, 10), (2, 20); analyze o, s
K: alter table o set (distribute_by = id, partitions = 2)
insert into o select g, g from generate_series(5, 3000) g; analyze o
begin; declare c no scroll cursor for select 10 + length(md5(k::text)) - 32 + 0 * k in (select v from s) from o; move 1 c
select count(*) from log
B: update s set v = v + 1
fetch all c
commit

-- case: insert-waits-lateral
create table o (id int primary key, k int); create table s (id int primary key, v int); create table log (a int primary key, b int)
insert into o select g, g from generate_series(1, 4) g; insert into s values (1, 10), (2, 20); analyze o, s
insert into o select g, g from generate_series(5, 3000) g; analyze o
insert into log values (1, 0)
B: begin; delete from log; update s set v = v + 1
insert into log select id, x.v from o, lateral (select v from (select * from s order by id limit 1) y where y.v > -o.k offset 0) x
B: commit
select b, count(*) from log group by 1

-- case: insert-waits-hashed
create table o (id int primary key, k int); create table s (id int primary key, v int); create table log (a int primary key, b int)
insert into o select g, g from generate_series(1, 4) g; insert into s values (1, 10), (2, 20); analyze o, s
set enable_async_append = off
K: alter table o set (distribute_by = id, partitions = 2)
insert into o select g, g from generate_series(5, 3000) g; analyze o
insert into log values (1, 0)
B: begin; delete from log; update s set v = v + 1
insert into log select id, (10 + 0 * k in (select v from s))::int from o
B: commit
select b, count(*) from log group by 1

-- case: self-hashed-rr
create table o (id int primary key, k int); create table s (id int primary key, v int); create table log (a int primary key, b int)
insert into o select g, g from generate_series(1, 4) g; insert into s values (1, 10), (2, 20); analyze o, s
K: alter table o set (distribute_by = id, partitions = 2)
insert into o select g, g from generate_series(5, 3000) g; analyze o
begin isolation level repeatable read
delete from o where k + 1 not in (select k from o where k % 3 > 0)
select count(*), sum(k) from o
rollback
begin isolation level repeatable read
insert into o select id + 5000, k from o where k + 1 not in (select k * 2 from o)
select count(*), sum(k) from o
rollback
begin isolation level repeatable read
update o set k = k + (select count(*) from o x where o.id % 100 = 0)
select count(*), sum(k) from o
rollback

-- case: a-locking-cursor-after-a-distribution
begin
create table s (id int primary key, k int, n int); insert into s select g, g, 0 from generate_series(1, 6) g
K: alter table s set (distribute_by = id, partitions = 2)
declare c cursor for select id from s order by id for update; fetch c
update s set n = 1 where id = 1
fetch all c
commit

-- case: an-update-meets-its-own-rows-again
create table o (k int, tag text); create table s (id int primary key, k int, n int, tag text); create index on s (k); insert into o values (1, 'A'), (1, 'B'), (1, 'C'); insert into s select g, case when g <= 3 then 1 else g end, 0, chr(96 + least(g, 26)) from generate_series(1, 5000) g; analyze o, s
create function h(i int) returns int language sql as 'insert into s values (-i, -1, 0) on conflict do nothing; select 1'
begin isolation level repeatable read
update s set n = h(s.id) from o where s.k = o.k and s.tag ilike o.tag
select count(*), sum(n), sum(k) from s; commit

-- case: a-function-updates-the-next-row-of-a-join
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k); insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 20000) g; analyze o, s
create function nx(i int) returns int language sql as 'update s set n = 7 where id = i + 1; select 1'
begin isolation level repeatable read
update s set n = nx(s.id) from o where s.k = o.id
rollback

-- case: returning-hashed-per-partition
create table s (v int); insert into s values (10); create table log (a int primary key, b int) partition by range (a); create table log1 partition of log for values from (0) to (2000); create table log2 partition of log for values from (2000) to (9000); insert into log values (1, 0)
B: begin; delete from log; update s set v = 11
with i as (insert into log select g, 10 from generate_series(1, 3000) g returning b in (select v from s) t) select t, count(*) from i group by 1
B: commit

-- case: policy-hashed-per-partition
create table s (v int); insert into s values (10); create table log (a int primary key, b int) partition by range (a); create table log1 partition of log for values from (0) to (2000); create table log2 partition of log for values from (2000) to (9000); insert into log values (1, 0)
alter table log enable row level security, force row level security; create policy p on log using (true) with check (b in (select v from s))
B: begin; delete from log; update s set v = 11
insert into log select g, 10 from generate_series(1, 3000) g
B: commit
select count(*) from log

-- case: a-volatile-limit-sorts-again
create table s (v int); insert into s values (10), (20), (30), (40); create table log (a int primary key, b int); insert into log values (1, 0); create sequence q
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_memoize = off
B: begin; delete from log; update s set v = v + 1
insert into log select g, v from generate_series(1, 3000) g left join (select v from s order by md5((v / 10)::text) limit 1 + nextval('q') % 2) x on g % 2 = 0 and v < 0 or g % 2 = 0 and v / 10 = 4
B: commit
select b, count(*) from log group by 1
