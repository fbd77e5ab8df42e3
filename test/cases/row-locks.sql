-- case: four-kinds-of-locks
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; select id from t where id = 1 for key share
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback
begin; select id from t where id = 1 for share
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback
begin; select id from t where id = 1 for no key update
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback
begin; select id from t where id = 1 for update
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback
begin; select id from t where id < 2 for update
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback
begin; update t set n = 1 where code = 1
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback
begin; update t set code = 1 where id = 1
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback
begin; update t set code = 9 where id = 1
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback
begin; update t set code = code * 9 where id < 2
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback
begin; delete from t where id = 1
B: select array(select id from t order by 1 for key share skip locked), array(select id from t order by 1 for share skip locked), array(select id from t order by 1 for no key update skip locked), array(select id from t order by 1 for update skip locked) -- at once
rollback

-- case: uncommitted-and-unmatched-rows-are-not-awaited
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; insert into t values (5, 5, 0); update t set n = 1 where id = 1
B: update t set n = 2 where id = 5 -- at once
B: update t set n = 2 where code = 5 -- at once
B: delete from t where id = 5 -- at once
B: select * from t where id = 5 for update -- at once
B: update t set n = 2 where id = 1 and n = 1 -- at once
B: delete from t where id = 1 and n = 1 -- at once
B: select * from t where id = 1 and n = 1 for share -- at once
B: update t set n = 3 from (values (2), (5)) v (id) where t.id = v.id + 0 -- at once
commit
select * from t

-- case: row-with-a-new-key-is-followed
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; update t set id = id + 10 where code = 1; update t set id = id * 2, n = n + 100 where code = 1
B: update t set n = n + 1 where code = 1
commit
B: select * from t
begin; update t set id = id + 10 where code = 1; update t set id = id * 2, n = n + 100 where code = 1
B: update t set n = n + 1
commit
B: select * from t
begin; update t set id = id + 10 where code = 1; update t set id = id * 2, n = n + 100 where code = 1
B: update t set n = n + 1 where code < 3 returning *
commit
B: select * from t
begin; update t set id = id + 10 where code = 1; update t set id = id * 2, n = n + 100 where code = 1
B: select * from t where code < 3 order by code desc for update
commit
B: select * from t
begin; update t set id = id + 10 where code = 1; update t set id = id * 2, n = n + 100 where code = 1
B: select * from t where code = 1 for key share
commit
B: select * from t
begin; update t set id = id + 10 where code = 1; update t set id = id * 2, n = n + 100 where code = 1
B: update t set n = t.n + o.code from t o where o.code = t.code returning t.*
commit
B: select * from t
begin; update t set id = id + 10 where code = 1; update t set id = id * 2, n = n + 100 where code = 1
B: delete from t where code < 2
commit
B: select * from t

-- case: row-is-followed-by-keys-of-any-type
create table t (a text, b numeric(8, 2), c timestamp(3), d uuid, e date, f bool, g time(0), h char(4), n int, primary key (a, b, c, d, e, f, g, h)); insert into t values ('ä,''b', 1.5, '2020-01-02 03:04:05.5', md5('a')::uuid, '2020-01-02', true, '10:00', 'x', 0)
begin; update t set a = 'other'
B: update t set n = n + 1
commit
B: select * from t

-- case: row-inserted-again-is-another-row
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; delete from t where id = 1; insert into t values (1, 1, 0)
B: update t set n = 7 where id = 1
commit
B: select * from t
begin; delete from t where id = 1; insert into t values (1, 1, 0)
B: update t set n = 7 where id < 3
commit
B: select * from t
begin; delete from t where id = 1; insert into t values (1, 1, 0)
B: delete from t where id = 1
commit
B: select * from t
begin; delete from t where id = 1; insert into t values (1, 1, 0)
B: select * from t where id = 1 for update
commit
B: select * from t

-- case: row-in-another-partition-is-a-conflict
create table t (k int, n int) partition by list (k); create table a partition of t for values in (1); create table b partition of t for values in (2); insert into t values (1, 0)
begin; update t set k = 2
B: update t set n = n + 1
commit
B: select 1
begin; update t set k = 1
B: select * from t for key share
commit
B: select * from t

-- case: sharer-of-a-key-updates-the-row-beside-a-waiter
create table t (a int, id int, n int, primary key (a, id)); insert into t select 0, g, 0 from generate_series(1, 9) g
begin; select id from t where id = 1 for key share
B: begin; delete from t where a = 0 and id = 1
update t set n = 5 where id = 1 -- at once
select n from t where id = 1 for update -- at once
commit
B: commit
B: select * from t
begin; select id from t where id = 2 for key share
B: begin; update t set n = 1 where id = 9; select * from t where a = 0 and id = 2 for update
update t set n = 5 where id = 2 -- at once
select n from t where id = 2 for update -- at once
commit
B: commit
B: select * from t
begin; select id from t where id = 3 for key share
B: begin; update t set n = 1 where id = 9; update t set a = 1 where id = 3
update t set n = 5 where id = 3 -- at once
select n from t where id = 3 for update -- at once
commit
B: commit
B: select * from t
begin; select id from t where id = 4 for key share
B: begin isolation level repeatable read; delete from t where id = 4
update t set n = 5 where id = 4 -- at once
select n from t where id = 4 for update -- at once
commit
B: commit
B: select * from t

-- case: holder-of-a-row-deletes-it-beside-a-waiter
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; update t set n = 1 where id = 1
B: select * from t where id = 1 for update
select id from t where id = 1 for key share -- at once
delete from t where id = 1 -- at once
commit

-- case: two-sharers-and-one-deletes
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; select id from t where id = 1 for key share
B: begin; select id from t where id = 1 for key share; savepoint s; set local lock_timeout = '200ms'; delete from t where id = 1
select pg_sleep(0.4)
B: rollback to s; delete from t where id = 1
commit
B: commit
B: select * from t

-- case: long-list-locks-only-its-rows
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; do $$ begin execute format('delete from t where id in (%s)', (select string_agg(g::text, ',') from generate_series(4, 10010) g)); end $$
update t set n = 1 where id = any (array(select generate_series(3, 50000)))
B: update t set n = 2 where id < 3 -- at once
commit
select * from t

-- case: xmin-is-a-row-version
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
create temp table seen (x xid); insert into seen select xmin from t where id = 1
with u as (update t set n = 1 where id = 1 and xmin = (select x from seen) returning xmin) update seen set x = u.xmin from u
select id from t, seen where t.xmin = x
B: update t set n = n where id = 1
update t set n = 2 where id = 1 and xmin = (select x from seen)
with i as (insert into t values (7, 7, 7) returning xmin) update seen set x = i.xmin from i
select a.id from t a join t b on a.id = b.code where a.xmin = b.xmin and a.id > 3
select count(distinct x::text) from (select a.xmin as x from t a join t b on a.id = b.code offset 0) s
delete from t where xmin = (select x from seen) returning id, xmin = (select x from seen)
K: do $$ begin perform from t where xmin::text::bigint > 5; assert false; exception when feature_not_supported then end $$

-- case: row-is-followed-within-a-distributed-table
create table t (k int, id int, n int); insert into t select g, g, 0 from generate_series(1, 6) g
K: alter table t set (distribute_by = k, partitions = 3)
begin; update t set k = k + 10, n = n * 2
B: update t set n = n + 1
commit
B: select * from t
begin; update t set k = k + 10, n = n * 2
B: update t set n = n + 1 where id > 1 returning *
commit
B: select * from t
begin; update t set k = k + 10, n = n * 2
B: select * from t order by id for update
commit
B: select * from t
begin; update t set k = k + 10, n = n * 2
B: delete from t where id > 2
commit
B: select * from t

-- case: do-nothing-takes-no-lock
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; select * from t where id = 1 for update; insert into t values (2, 9, 0), (9, 3, 0) on conflict do nothing
B: insert into t values (1, 1, 1) on conflict do nothing -- at once
B: insert into t values (1, 1, 1), (5, 5, 5) on conflict (code) do nothing returning id -- at once
B: delete from t where id in (2, 3) -- at once
insert into t values (6, 6, 0)
B: begin; insert into t values (6, 6, 1) on conflict do nothing
commit
update t set n = 2 where id = 6 -- at once
B: commit

-- case: upsert-locks-as-its-assignments-need
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; insert into t values (9, 1, 1) on conflict (code) do update set n = 1; insert into t values (2, 2, 1) on conflict (id) do update set code = 2
B: select id from t for key share skip locked
B: insert into t values (9, 1, 1) on conflict (code) do update set n = 5
delete from t where id = 1 -- at once
commit
B: select * from t

-- case: statement-sees-one-moment
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
create table u (id int primary key, n int); create table log (n int); insert into u select id, 1 from t
begin; select pg_advisory_xact_lock(1); update t set n = 5; update u set n = 5
B: begin; insert into log values (1); select (select sum(n) from t), pg_advisory_xact_lock(1), (select sum(n) from u); commit
commit
B: select 1
begin; update t set n = 6; update u set n = 6
B: update t set n = n + (select n from u where u.id = t.id)
commit
B: select * from t

-- case: partitions-are-read-before-the-first-wait
create table t (id int primary key, n int) partition by range (id); create table a partition of t for values from (0) to (5); create table b partition of t for values from (5) to (9); insert into t values (2, 0), (4, 1), (6, 0), (7, 1)
begin; update t set n = 1 where id = 2; insert into t values (5, 0)
B: begin; update t set n = 2 where id in (4, 7); update t set n = 1 where id = (select id from t where n = 0 order by id limit 1 for update) returning *; commit
commit

-- case: action-waits-for-deleted-child
create table p (id int primary key); create table c (id int primary key, p int default 2 references p on delete set default); insert into p values (1), (2); insert into c values (1, 1)
B: begin; delete from c
begin isolation level repeatable read; delete from p where id = 1
B: commit
commit
table p

-- case: outdated-row-is-locked
create table t (id int primary key, n int); insert into t values (1, 0), (2, 0), (3, 0)
begin isolation level repeatable read; table t; savepoint s
B: update t set n = 1 where id = 2
B: begin; select * from t where id > 1 for update
update t set n = 5 where id = 2 -- at once
rollback to s; delete from t where id < 3 -- at once
rollback to s; select * from t where id = 2 for share nowait
rollback to s; select * from t where id = 3 for share nowait
rollback to s; select * from t where id = 2 for update skip locked
rollback to s; select * from t where id = 3 for update skip locked
update t set n = 7 where id in (1, 3)
B: commit
commit; table t

-- case: reused-key-covers-row-of-snapshot
create table t (a text, id int, n int, primary key (a, id)); insert into t select 'a', g, g from generate_series(1, 4) g
create function covers(s text) returns bool language plpgsql as $$ begin execute s; begin perform from t; exception when serialization_failure then raise sqlstate 'K0001'; end; raise sqlstate 'K0002'; exception when sqlstate 'K0001' then return true; when sqlstate 'K0002' then return false; end $$
begin isolation level repeatable read; table t
B: delete from t where id = 1
K: do $$ begin assert covers('insert into t values (''a'', 9, 0), (''a'', 1, 0)'); end $$
K: do $$ begin assert covers('insert into t values (''a'', 2, 0), (''a'', 1, 0) on conflict do nothing'); end $$
K: do $$ begin assert covers('insert into t values (''a'', 1, 0) on conflict (a, id) do update set n = 0'); end $$
K: do $$ begin assert covers('update t set id = id - 1 where id > 1'); end $$
K: do $$ begin assert covers('update t set id = id - 1 where id > 1 returning *'); end $$
K: do $$ begin assert covers('update t set a = ''a'', id = 1 where id = 2'); end $$
delete from t where id = 2; update t set id = id - 1 where id > 2; update t set id = id, a = 'a' where id > 1; insert into t values ('a', 4, 0), ('a', 3, 0) on conflict do nothing
table t
insert into t values ('a', 1, 7); commit
table t
