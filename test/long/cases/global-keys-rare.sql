-- case: upsert-swaps-columns
create table t (id int primary key, k int, a int, b int); insert into t values (1, 1, 0, 0); create table s (id int, k int, b int, a int); insert into s values (1, 2, 10, 20)
K: alter table t set (distribute_by = k, partitions = 3)
insert into t select * from (select id, k, sum(b)::int as b, sum(a)::int as a from s group by id, k offset 0) x where a > 0 on conflict (id) do update set a = excluded.a, b = excluded.b
select * from t

-- case: trigger-swaps-columns
create table t (id int primary key, k int, a int, b int); create table s (id int, k int, b int, a int); insert into s values (1, 1, 10, 20)
K: alter table t set (distribute_by = k, partitions = 3)
create function b() returns trigger language plpgsql as $$ begin new.k := new.k + 1; return new; end $$; create trigger b before insert on t for each row execute function b()
insert into t select * from (select id, k, sum(b)::int as b, sum(a)::int as a from s group by id, k offset 0) x where a > 0
select * from t

-- case: shift-with-cascade-in-one-statement
create table t (id int primary key, k int); insert into t values (1, 2), (2, 1); create table c (n int primary key, t int references t on update cascade); insert into c values (1, 1), (2, 2)
K: alter table t set (distribute_by = k, partitions = 3)
update t set id = id + 1
select n, k from c join t on t.id = c.t order by n

-- case: names-of-parts
create table t (k int primary key, u int unique deferrable initially deferred); create table c (k int references t); insert into t values (1, 1)
K: alter table t set (distribute_by = k, partitions = 3)
create function failure(statement text) returns text language plpgsql as $$ declare m text; d text; t text; c text; begin execute statement; return 'none'; exception when others then get stacked diagnostics m = message_text, d = pg_exception_detail, t = table_name, c = constraint_name; return concat_ws('|', m, d, t, c); end $$
select failure('insert into t values (2, 1) on conflict (u) do nothing')
select failure('insert into t values (2, 1); alter table t add n int')
select failure('truncate t')

-- case: tsvector-trigger-after-dropped-column
create table t (x int, k int primary key, body text, v tsvector); alter table t drop x; create trigger v before insert or update on t for each row execute function tsvector_update_trigger(v, 'pg_catalog.simple', body); insert into t values (1, 'old')
K: alter table t set (distribute_by = k, partitions = 3)
update t set body = 'new'
select * from t

-- case: values-upsert-other-partition
create table t (id int primary key, k int); insert into t values (1, 1)
K: alter table t set (distribute_by = k, partitions = 3)
insert into t values (1, 2), (2, 2) on conflict (id) do update set k = excluded.k

-- case: values-trigger-sets-key
create table t (id int primary key, k int)
K: alter table t set (distribute_by = k, partitions = 3)
create function b() returns trigger language plpgsql as $$ begin new.k := new.k + 1; return new; end $$; create trigger b before insert on t for each row execute function b()
insert into t values (1, 1), (2, 2)

-- case: repeatable-read-do-nothing
create table t (id int primary key, k int, n int); insert into t values (1, 1, 0)
K: alter table t set (distribute_by = k, partitions = 3)
begin isolation level repeatable read; select count(*) from t
B: update t set n = 1
insert into t values (1, 3, 1) on conflict do nothing
rollback

-- case: repeatable-read-second-insert
create table t (k int primary key, u int unique)
K: alter table t set (distribute_by = k, partitions = 3)
begin isolation level repeatable read; insert into t values (1, 1), (2, 2), (3, 3)
B: insert into t values (5, 50) -- at once
commit

-- case: swap-with-cascade
create table t (id int primary key, k int); insert into t values (1, 1), (2, 2); create table c (n int primary key, t int references t on update cascade); insert into c values (1, 1), (2, 2)
K: alter table t set (distribute_by = k, partitions = 3)
update t set id = 3 - id
select n, k from c join t on t.id = c.t order by n

-- case: swap-plain
create table t (k int primary key, u int unique); insert into t values (1, 1), (2, 2)
K: alter table t set (distribute_by = k, partitions = 3)
update t set u = 3 - u
select * from t order by k

-- case: serializable-duplicate
create table t (k int primary key, u int unique)
K: alter table t set (distribute_by = k, partitions = 3)
begin isolation level serializable; select * from t where u = 1
B: begin isolation level serializable; select * from t where u = 1; insert into t values (1, 1); commit
insert into t values (2, 1)
rollback

-- case: returning-tableoid
create table t (id int primary key, k int, n int); insert into t values (1, 1)
K: alter table t set (distribute_by = k, partitions = 3)
create temp table o (o oid)
with r as (insert into t values (1, 2) on conflict (id) do update set n = 1 returning tableoid) insert into o select * from r
select o = (select tableoid from t) from o
truncate o; with r as (insert into t values (1, 1) on conflict (id) do update set k = 3 returning tableoid) insert into o select * from r
select o = (select tableoid from t) from o

-- case: shifts-go-by-the-former-values
create table t (k int primary key, u int unique); insert into t select g, g from generate_series(1, 3) g
K: alter table t set (distribute_by = k, partitions = 3)
update t set u = u + 1
update t set u = u - 1
update t set u = u + 3, k = k + 1000
select * from t order by k

-- case: role-that-owns-nothing
create role nobody56; grant nobody56 to current_user; create table a (id int primary key, k int, u text unique); create table b (a int references a); insert into a values (1, 1, 'secret'); insert into b values (1)
K: alter table a set (distribute_by = k, partitions = 3)
grant truncate, insert on a to nobody56
set role nobody56
truncate a
truncate a, b
insert into a values (2, 2, 'secret')
insert into a values (2, 2, 'x'), (1, 3, 'y')
insert into a values (2, 2, 'secret') on conflict do nothing
insert into a values (3, 2, 'z')
reset role
B: select (select count(*) from a), (select count(*) from b)

-- case: lookup-beside-duplicates
create table t (k int primary key, u int, d int unique deferrable initially deferred); insert into t values (1, 7, 1), (2, 7, 2), (3, 7, 3)
K: alter table t set (distribute_by = k, partitions = 3)
create unique index concurrently bad on t (u)
B: select k from t where u = 7 order by k
update t set d = d + 10 where u = 7
begin; update t set d = 5
select k from t where d = 5 order by k
rollback

-- case: ranges-of-an-exclusion-constraint-grow
create table stay (id int primary key, during int4range, exclude using gist (during with &&)); insert into stay select i, int4range(i * 10, i * 10 + 2) from generate_series(1, 8) i
K: alter table stay set (distribute_by = id, partitions = 2)
update stay set during = int4range(lower(during), upper(during) + 1) where id = 1
update stay set during = int4range(lower(during), upper(during) + 1)
update stay set during = int4range(lower(during), upper(during) + 10)
table stay

-- case: delete-beside-an-upsert
create table item (id int primary key, k int, code int unique); insert into item select i, i, i from generate_series(1, 8) i
K: alter table item set (distribute_by = k, partitions = 2)
with gone as (delete from item where id = 1 returning *) insert into item select id, 3, code from gone on conflict (id) do update set k = excluded.k returning *
with gone as (delete from item where id = 2) insert into item values (2, 3, 2) on conflict (id) do update set k = excluded.k returning *
with gone as (delete from item where id = 3 returning *) insert into item select 4, 1, code from gone on conflict (id) do update set k = excluded.k, code = excluded.code returning *
with gone as (delete from item where id > 4) insert into item values (5, 1, 5), (6, 1, 6), (7, 3, 7) on conflict (code) do update set k = excluded.k returning *
with changed as (update item set code = code + 100 where id = 5) insert into item values (5, 3, 5) on conflict (id) do update set k = excluded.k returning *
table item

-- case: more-changed-values-than-memory
create table item (id int primary key, k int, code text unique, n int unique); insert into item select i, i % 4, 'c' || i, i * 2 from generate_series(1, 30000) i
K: alter table item set (distribute_by = k, partitions = 2)
set work_mem = '64kB'; update item set code = code || 'x', n = n + 1
update item set n = n - 2
update item set n = n + 2
update item set code = case id when 29999 then 'd1' else 'd' || id end
select sum(n), min(code), count(distinct code) from item
