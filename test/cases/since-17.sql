-- case: set-expression
create table g (id int primary key, d int generated always as (id * 3) stored, p point generated always as (point(id, 0)) stored)
alter table g alter d set expression as (id * 2); insert into g values (1), (2)
K: do $$ begin alter table g alter d set expression as (id * 10); raise 'accepted'; exception when feature_not_supported then end $$
alter table g alter d set expression as (id + id), alter p set expression as (point(abs(id), 0))
K: alter table g set (distribute_by = id, partitions = 2)
K: do $$ begin alter table g alter d set expression as (nullif(id * 2, 4)); raise 'accepted'; exception when feature_not_supported then end $$
K: do $$ begin delete from g; insert into g values (5); alter table g alter p set expression as (point(0, 0)); raise 'accepted'; exception when feature_not_supported then end $$
B: insert into g values (3); table g
K: do $$ begin alter table g alter d type numeric, alter d set expression as (id * 1.5); raise 'accepted'; exception when feature_not_supported then end $$
create index on g (d)
K: do $$ begin alter table g alter d set expression as (id + id); raise 'accepted'; exception when feature_not_supported then end $$
B: table g

-- case: maintain-table
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
create role v17_a; grant v17_a to current_user; grant maintain on t to v17_a; set role v17_a
begin; lock t
rollback
vacuum analyze t
reset role

-- case: self-grant
set createrole_self_grant = 'set, inherit'; create role v17_e; show createrole_self_grant
revoke inherit option for v17_e from current_user
select pg_has_role('v17_e', 'usage')
B: select pg_has_role('v17_e', 'usage')

-- case: maintain-view
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
create materialized view m as table t; create unique index on m (id); delete from t where id > 3
create role v17_c; grant v17_c to current_user; grant maintain on m to v17_c; set role v17_c
refresh materialized view m
B: table m
B: delete from t where id = 1
refresh materialized view concurrently m
B: table m
reindex table m
B: begin; table m
set lock_timeout = '500ms'; refresh materialized view m
B: select pg_sleep(1); commit
reset role

-- case: weaker-lock-modes
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
create role v17_d; grant v17_d to current_user; grant insert on t to v17_d; set role v17_d
begin; lock t in access share mode
rollback
begin; lock t in row share mode
rollback; reset role

-- case: builtin-locale-spelling
create database v17_locale template template0 encoding 'UTF8' locale_provider builtin builtin_locale 'C.UTF8'
B: select datlocprovider, datlocale from pg_database where datname = 'v17_locale'
drop database if exists v17_locale

-- case: merge-view-check
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
create view v as select n as value, id from t where n < 5 with check option
merge into v using (values (1), (9)) s (id) on v.id = s.id when matched then update set value = 0 when not matched then insert values (1, s.id)
merge into v using (values (2)) s (id) on v.id = s.id when matched then update set value = 50
merge into v using (values (20)) s (id) on v.id = s.id when not matched then insert values (50, s.id)
K: alter table t set (distribute_by = id, partitions = 2)
merge into v using (values (1), (2), (3)) s (id) on v.id = s.id when matched then update set id = v.id + 30
merge into v using (values (6)) s (id) on v.id = s.id when not matched then insert values (1, s.id)
table t

-- case: merge-view-policy-recursion
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
create table allowed as select id from t; create policy p on t using (id in (select id from allowed)); alter table t enable row level security, force row level security
create view v as select * from t where n <= (select max(n) from t) with check option
merge into v using (values (1)) s (id) on v.id = s.id when matched then update set n = 0
table t

-- case: merge-in-with
create table t (id int primary key, n int); insert into t select g, g from generate_series(1, 6) g
K: alter table t set (distribute_by = id, partitions = 2)
with m as (merge into t using (values (1), (9)) s (id) on t.id = s.id when matched then delete when not matched then insert values (s.id, 0)) table t
with m as (merge into t using (values (2)) s (id) on t.id = s.id when matched then update set n = 0) update t set n = 7 where id = 2
with m as (merge into t using (values (3)) s (id) on t.id = s.id when matched then update set n = 0) delete from t where id = 3
with m as (merge into t using (values (4)) s (id) on t.id = s.id when not matched then insert values (40, 0)) delete from t where id = 4
table t

-- case: merge-in-with-reads-former-rows
create table t (id int primary key, n int); insert into t values (1, 1), (2, 2)
create function f() returns int language sql as 'insert into t values (9, 9) returning id'
begin; update t set n = 0 where id = 1
K: do $$ begin execute 'with m as (merge into t using (values (9)) s (id) on t.id = s.id when matched then update set n = -1 when not matched then insert values (90, 0)) select f()'; raise 'accepted'; exception when feature_not_supported then end $$
with m as (merge into t using (values (8)) s (id) on t.id = s.id when matched then update set n = -1 when not matched then insert values (80, 0)) insert into t values (8, 8)
commit; table t

-- case: transaction-timeout-of-workers
create function slow(int) returns int immutable language plpgsql as 'begin perform pg_sleep(1); return $1; end'; create materialized view m as select 1 as n
B: table m
do $$ begin execute format('alter database %I set transaction_timeout = 500', current_database()); end $$
create index on m (slow(n))
B: select count(*) from pg_indexes where tablename = 'm'
do $$ begin execute format('alter database %I reset transaction_timeout', current_database()); end $$

-- case: expression-with-global-keys
create table g (id int primary key, d int generated always as (id % 2) stored, e int generated always as (id % 3) stored unique, exclude (d with =)); insert into g values (1)
K: alter table g set (distribute_by = id, partitions = 2)
do $$ begin alter table g alter d set expression as (mod(id, 2)); exception when feature_not_supported then end $$
do $$ begin alter table g alter e set expression as (mod(id, 3)); exception when feature_not_supported then end $$
B: insert into g values (3)
B: insert into g values (4)

-- case: expression-with-table-name
create table g (id int primary key, d int generated always as (id * 2) stored check (d > 0)); insert into g values (1)
K: alter table g set (distribute_by = id, partitions = 2)
alter table only g alter d set expression as (g.id + g.id)
B: insert into g values (2); table g

-- case: expression-with-temporary-child-elsewhere
create table g (id int, d int generated always as (id * 2) stored)
B: create temp table child () inherits (g); insert into child values (1)
alter table g alter d set expression as (id * 3)
B: insert into g values (2); table g
B: drop table child

-- case: expression-with-pending-check
create table p (id int primary key); create table g (id int primary key, p int references p initially deferred, d int generated always as (id * 2) stored) partition by range (id); create table g1 partition of g default
begin; insert into g values (1, 1)
alter table g alter d set expression as (id + id)
rollback

-- case: json-object-of-a-time-beside-another-zone
create table ev (id int primary key, at timestamptz); create table log (id int primary key); insert into ev select g, '2024-01-01 20:00+00' from generate_series(1, 3) g; analyze ev
create function label(i int) returns text stable language plpgsql as $f$ begin return i::text; end $f$
begin; set local enable_sort = off; set local timezone = 'UTC'; declare c no scroll cursor for select id, label(id), json_object('at': at) as shown from ev order by id; fetch 1 from c
insert into log values (1)
set local timezone = 'Asia/Tokyo'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%+09:00%', r.shown::text; exception when feature_not_supported then null; end $$
commit
