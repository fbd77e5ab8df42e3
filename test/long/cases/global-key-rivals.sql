-- Values of global keys that other sessions, or other parts of a statement, write too.

-- case: way-upsert-updates-then-inserts
create table t (id int primary key, tenant int, code int unique); insert into t values (1, 1, 1), (2, 3, 2), (3, 4, 3)
K: alter table t set (distribute_by = tenant, partitions = 2)
begin; insert into t values (100, 1, 50)
B: insert into t values (2, 3, 50), (9, 3, 9) on conflict (id) do update set code = excluded.code
delete from t where id = 100; insert into t values (101, 2, 50) -- at once
commit
B: select 1
table t

-- case: way-with-query-and-on-conflict
create table t (id int primary key, tenant int, code int unique); create table log (id int primary key)
K: alter table t set (distribute_by = tenant, partitions = 2)
begin; insert into t values (100, 1, 50)
B: with n as (insert into t values (1, 3, 50) returning id) insert into log select id from n on conflict do nothing
delete from t where id = 100; insert into t values (101, 2, 50) -- at once
commit
B: select 1
table t; table log

-- case: way-with-query-and-mirror
create table t (id int primary key, tenant int, code int unique); create table log (id int primary key)
K: alter table t set (distribute_by = tenant, partitions = 2)
K: alter table log set (shard = all)
begin; insert into t values (100, 1, 50)
B: with n as (insert into t values (1, 3, 50) returning id) insert into log select id from n
delete from t where id = 100; insert into t values (101, 2, 50) -- at once
commit
B: select 1
table t; table log

-- case: settled-skip-after-a-wait-leaves-no-lock
create table t (id int primary key, tenant int, code int unique)
K: alter table t set (distribute_by = tenant, partitions = 2)
begin; insert into t values (100, 1, 50)
B: begin; insert into t values (1, 3, 50) on conflict do nothing
commit
B: select 1
update t set code = 51 where id = 100 -- at once
B: commit
B: select 1
table t

-- case: journal-locks-the-commit-turn
create table t (id int primary key, tenant int, code int unique); create table u (id int primary key, n int); insert into u select i, 0 from generate_series(1, 4) i
K: alter table t set (distribute_by = tenant, partitions = 2)
K: alter table u set (distribute_by = id, partitions = 2)
create table v (id int primary key)
begin isolation level repeatable read; alter table v add n int; insert into t values (1, 1, 1), (2, 3, 2)
B: begin isolation level serializable; select * from t; update u set n = 1 where id = 1; commit -- at once
commit
B: select 1
table t

-- case: own-locks-exclusion
create table t (id int primary key, tenant int, r int4range, exclude using gist (r with &&))
K: alter table t set (distribute_by = tenant, partitions = 2)
begin isolation level repeatable read; insert into t select i, i % 4 + 1, int4range(i * 3, i * 3 + 3) from generate_series(1, 200) i -- at once
commit
B: select 1
select count(*) from t

-- case: own-locks-deferred
create table t (id int primary key, tenant int, code int unique deferrable initially deferred)
K: alter table t set (distribute_by = tenant, partitions = 2)
begin isolation level repeatable read; insert into t select i, 1 + i % 2 * 2, i / 2 from generate_series(2, 401) i -- at once
delete from t where tenant = 1; commit
B: select 1
select count(*), count(distinct code), sum(code), sum(id) from t

-- case: order-two-updates-in-with
create table t (id int primary key, tenant int, code int unique); insert into t values (1, 1, 1), (2, 3, 5)
K: alter table t set (distribute_by = tenant, partitions = 2)
with a as (update t set code = 10 where id = 2 returning id) update t set code = 5 where id = (select id - 1 from a)
B: select 1
table t

-- case: order-two-updates-in-with-too-early
create table t (id int primary key, tenant int, code int unique); insert into t values (1, 1, 9), (2, 3, 5)
K: alter table t set (distribute_by = tenant, partitions = 2)
with a as (update t set code = 5 where id = 1 returning id) update t set code = 2 where id = (select id + 1 from a)
B: select 1
table t

-- case: settled-deferrable-duplicate-is-locked
create table t (id int primary key, tenant int, code int unique deferrable); insert into t values (1, 1, 1), (2, 3, 2), (3, 4, 3)
K: alter table t set (distribute_by = tenant, partitions = 2)
begin; select id from t where id = 1 for update
B: insert into t values (8, 3, 1), (9, 3, 9) -- at once
commit
B: select 1
table t
