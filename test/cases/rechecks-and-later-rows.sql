-- A row that has changed during a wait is checked again with the moment of its statement. No scan that locks returns later rows.

-- case: recheck-of-a-value-above-a-semi-join
create table o (id int primary key); create table s (v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (10); insert into t values (1, 10, null), (2, 10, null); analyze o, s, t
B: begin; update t set b = null, n = 10; update s set v = 11
update t set b = n in (select v from s) where id in (select id from o)
B: commit
select * from t

-- case: recheck-of-a-join-filter
create table o (id int primary key); create table s (v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (10); insert into t values (1, 10, null), (2, 10, null); analyze o, s, t
B: begin; update t set b = null, n = 10; update s set v = 11
update t set b = true from o where o.id = t.id and (t.n in (select v from s) or o.id < 0)
B: commit
select * from t

-- case: upsert-assigns-a-subquery-after-a-wait
create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze s, t
B: begin; update t set n = n; update s set v = v + 1
insert into t values (1, 0) on conflict (id) do update set n = (select v from s where s.id = excluded.id)
B: commit
select * from t

-- case: upsert-tests-a-list-after-a-wait
create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze s, t
B: begin; update t set n = n; update s set v = v + 1
insert into t values (1, 0), (2, 0) on conflict (id) do update set b = true where t.n in (select v from s)
B: commit
select * from t

-- case: upsert-tests-exists-after-a-wait
create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze s, t
B: begin; update t set n = n; update s set v = v + 1
insert into t values (1, 0) on conflict (id) do update set b = true where exists (select from s where s.id = t.id and s.v = t.n)
B: commit
select * from t

-- case: upsert-returns-a-subquery-after-a-wait
create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze s, t
B: begin; update t set n = n; update s set v = v + 1
insert into t values (1, 0) on conflict (id) do update set b = true returning (select v from s where s.id = t.id)
B: commit
select * from t

-- case: insert-returns-a-subquery-after-a-wait
create table s (id int primary key, v int); create table t (id int primary key, n int, b bool)
insert into s values (1, 10), (2, 20); insert into t values (1, 10, null), (2, 20, null); analyze s, t
B: begin; update s set v = v + 1; delete from t where id = 2
insert into t values (2, 10) on conflict (id) do nothing returning n in (select v from s)
B: commit
select * from t

-- case: recheck-of-a-value-above-a-join
create table o (id int primary key); create table s (v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (10); insert into t values (1, 10, null), (2, 10, null); analyze o, s, t
B: begin; update t set b = null, n = 10; update s set v = 11
update t set b = t.n in (select v from s) from o where o.id = t.id
B: commit
select * from t

-- case: recheck-above-a-join-with-values
create table o (id int primary key); create table s (v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (10); insert into t values (1, 10, null), (2, 10, null); analyze o, s, t
B: begin; update t set b = null, n = 10; update s set v = 11
update t set b = t.n + 0 * o.id in (select v from s) from (values (1), (2)) o(id) where o.id = t.id
B: commit
select * from t

-- case: recheck-in-merge
create table o (id int primary key); create table s (v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (10); insert into t values (1, 10, null), (2, 10, null); analyze o, s, t
B: begin; update t set b = null, n = 10; update s set v = 11
merge into t using o on o.id = t.id and (t.n in (select v from s) or o.id < 0) when matched then update set b = true
B: commit
select * from t

-- case: recheck-in-delete
create table o (id int primary key); create table s (v int); create table t (id int primary key, n int, b bool)
insert into o values (1), (2); insert into s values (10); insert into t values (1, 10, null), (2, 10, null); analyze o, s, t
B: begin; update t set b = null, n = 10; update s set v = 11
delete from t using o where o.id = t.id and (t.n in (select v from s) or o.id < 0)
B: commit
select * from t

-- case: update-finds-a-row-with-a-later-key
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 3); insert into s select g, g, 0 from generate_series(1, 3000) g; analyze o, s
create function f(i int) returns int language plpgsql as $$ begin if i = 1 then update s set id = -500, k = 3 where id = 500; end if; return 1; end $$
begin isolation level repeatable read
K: do $r$ begin update s set n = f(s.id) from o where s.k = o.id; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
select count(*), sum(id), sum(k) from s; rollback

-- case: update-finds-a-later-row-with-another-unique-value
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 3000) g; analyze o, s
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_memoize = off
alter table s add u int unique; update s set u = id
create function f(i int) returns int language plpgsql as $$ begin if i = 1 then insert into s values (-1, 30, 0, -1); update s set u = -2 where id = -1; end if; return 1; end $$
begin isolation level repeatable read
K: do $r$ begin update s set n = f(s.id) from o where s.k = o.id; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
select count(*), sum(id), sum(k) from s; rollback

-- case: delete-finds-a-row-with-a-later-key
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 3000) g; analyze o, s
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_memoize = off
create function f(i int) returns int language plpgsql as $$ begin if i = 1 then update s set id = -500, k = 30 where id = 500; end if; return 1; end $$
begin isolation level repeatable read
K: do $r$ begin delete from s using o where s.k = o.id and f(s.id + 0 * o.id) = 1; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
select count(*), sum(id), sum(k) from s; rollback

-- case: lock-finds-a-row-of-its-own-command
create table s (id int primary key, k int); insert into s values (1, 1)
begin isolation level repeatable read
K: do $r$ begin execute $q$with i as (insert into s values (5, 5) on conflict do nothing returning id) select id from s where id = (select id from i) for update$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
select count(*), sum(id), sum(k) from s; rollback

-- case: lock-is-sent-after-its-stable-function-has-written
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 3000) g; analyze o, s
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_memoize = off
create function f(i int) returns int language plpgsql as $$ begin insert into s values (-1, 30, 0) on conflict do nothing; return 1; end $$
create function g() returns int stable language plpgsql as $$ begin return 29 + f(1); end $$
begin isolation level repeatable read
K: do $r$ begin perform id from s where k = (select g()) for update; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
select count(*), sum(id), sum(k) from s; rollback

-- case: cursor-is-sent-again-for-a-setting
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 3000) g; analyze o, s
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_memoize = off
begin isolation level repeatable read
set local app.k = 29
declare c cursor for select id from s where k = current_setting('app.k')::int for update
insert into s values (-1, 30, 0); set local app.k = 30
K: do $r$ begin execute 'move all c'; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
select count(*), sum(id), sum(k) from s; rollback

-- case: cursor-finds-a-later-row-with-another-key
create table o (id int primary key); create table s (id int primary key, k int, n int); create index on s (k)
insert into o select generate_series(1, 30); insert into s select g, g, 0 from generate_series(1, 3000) g; analyze o, s
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_memoize = off
begin; update s set n = 1 where id = 3000
declare c cursor for select s.id from o join s on s.k = o.id for update of s
insert into s values (-1, 30, 0); update s set id = -2 where id = -1
K: do $r$ begin execute 'move all c'; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
select count(*), sum(id), sum(k) from s; rollback

-- case: a-locking-scan-beside-new-keys-of-another-table
create table j (id int primary key, u int unique, n int, p int); create index on j (p); create table o (id int primary key)
insert into j select g, g, 0, g % 4 from generate_series(1, 40) g; insert into o values (0), (1), (2), (3); analyze j, o
create table k (id int primary key, u int unique); insert into k values (1, 1)
create function f(i int) returns int language plpgsql as $$ begin update j set n = 1 where id = i; update k set u = u + 1; return 1; end $$
begin; update j set u = -u
select sum(f(x.id)) from o, lateral (select id from j where p = o.id order by id for update) x
select count(*), sum(id), sum(u), sum(n), sum(p) from j; commit

-- case: a-locking-loop-over-rows-with-earlier-keys
create table o (id int primary key); create table s (id int primary key, k int, n int, u int unique); create index on s (k)
insert into o select generate_series(1, 1500); insert into s select g, g, 0, g from generate_series(1, 3000) g; analyze o, s
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_memoize = off
begin; update s set u = -u
do $$ declare r record; begin for r in select s.id from o join s on s.k = o.id for update of s loop update s set n = 1 where id = r.id; end loop; end $$
select count(*), sum(n), sum(u) from s; commit
