-- Session B waits for A here, so that both compute nodes come to the same definitions.

-- case: generated-index-name-misses-its-decision
create table t (id int primary key, mail text); create view t_lower_idx as select 1 as a
begin; create unique index on t (lower(mail))
B: drop view t_lower_idx
commit
insert into t values (1, 'ann')
B: select indexname from pg_indexes where tablename = 't' order by 1
B: insert into t values (2, 'ANN')
select * from t order by 1

-- case: like-copies-index-made-meanwhile
create table model (id int primary key, a int)
begin; create table t (like model including all)
B: create unique index on model (a); comment on column model.a is 'later'
commit
insert into t values (1, 1), (2, 1)
B: select indexname, col_description('t'::regclass, 2) from pg_indexes where tablename = 't' order by 1
B: select count(*) from (values (1)) v (a) left join t using (a)

-- case: column-type-changed-meanwhile
create table t (id int primary key, n int)
begin; create function f(x t.n%type) returns int language plpgsql as $$ begin return 1; end $$
B: alter table t alter n type bigint
commit
B: select pg_get_function_arguments('f'::regproc)

-- case: cast-made-meanwhile
create type mood as enum ('low'); create function label(mood) returns text immutable language sql as $$ select 'other' $$; create table t (m mood); insert into t values ('low')
begin; create view v as select m::text from t
B: create cast (mood as text) with function label(mood)
commit
B: select * from v

-- case: partition-created-before-lock-is-granted
create table t (id int) partition by list (id); create table t1 partition of t for values in (1)
begin; create table t2 partition of t for values in (2)
B: begin; lock table t
commit
B: select count(*) from t1
begin; lock table t2 in row exclusive mode nowait
rollback
B: commit

-- case: lock-stays-on-swapped-table
create table t (id int); create table fresh (id int)
begin; alter table t rename to former; alter table fresh rename to t
B: begin; lock table t
commit
B: select count(*) from t
begin; lock table former nowait
rollback
B: commit

-- case: lock-timeout-for-a-name
create function f() returns int language sql as 'select 1'
begin; create or replace function f() returns int language sql as 'select 2'
B: begin; set local lock_timeout = '100ms'
B: create or replace function f() returns int language sql as 'select 3'
rollback
B: commit
select f()

-- case: privilege-revoked-before-lock-is-granted
create role clerk; grant clerk to current_user; create table t (id int); grant update on t to clerk
begin; lock table t; revoke update on t from clerk
B: set role clerk; begin; lock table t
commit
B: rollback

-- case: queue-takes-one-job
create table job (id int primary key); insert into job select generate_series(1, 40)
K: alter table job set (distribute_by = id, partitions = 4)
K: set kluster.small_table_rows = 0
select count(*) from (select id from job where pg_try_advisory_lock(id) limit 1) one
B: select count(*) from generate_series(1, 40) g where not pg_try_advisory_xact_lock(g)

-- case: trigger-of-tcn
create extension tcn; create table t (id int primary key, n int); create trigger told after insert or update or delete on t for each row execute function triggered_change_notification()
B: listen tcn
insert into t values (1, 1); update t set n = 2
K: alter table t set (distribute_by = id, partitions = 2)
B: delete from t returning *

-- case: long-names-lock-unrelated-tables
create table customer_subscription_invoices (external_reference_key int); create index on customer_subscription_invoices (external_reference_key)
create table customer_subscription_payments (external_reference_key int); create index on customer_subscription_payments (external_reference_key)
begin; alter table customer_subscription_invoices add note text
B: begin; alter table customer_subscription_payments add note text
create index on customer_subscription_invoices (external_reference_key) where note is null
B: create index on customer_subscription_payments (external_reference_key) where note is null
commit
B: commit
select indexname from pg_indexes where schemaname = 'public' order by 1

-- case: function-locks-table-of-its-result
create table t (id int primary key)
begin; create function all_t() returns setof t language plpgsql as $$ begin return query select * from t; end $$
B: truncate t -- at once
commit

-- case: two-migrations-with-functions-of-one-table
create table t (id int primary key)
begin; create function open_t() returns setof t language plpgsql as $$ begin return query select * from t where a; end $$
B: begin; create function paid_t() returns setof t language plpgsql as $$ begin return query select * from t where b; end $$
alter table t add a bool
B: alter table t add b bool
commit
B: commit
select * from t

-- case: default-of-inner-domain-fails-a-function
create domain quantity as int; create table t (id int primary key, n quantity)
begin; create function all_t() returns setof t language plpgsql as $$ begin return query select * from t; end $$
B: alter domain quantity set default 1
commit
B: select * from all_t()

-- case: rename-of-schema-is-rolled-back
create function f(bigint) returns text language sql as $$ select 'old' $$
begin; create view v as select f(1)
do $$ begin alter schema legacy rename to archive; exception when invalid_schema_name then null; end $$
B: create function f(int) returns text language sql as $$ select 'new' $$
commit
B: select * from v

-- case: only-one-side-of-a-join-is-translated
create temp table shift (a text); create table app_orders (id int)
create materialized view tabs as select oid as id, relname from pg_class where relname = 'app_orders'
create materialized view cols as select attrelid as id, attname from pg_attribute where attrelid = 'app_orders'::regclass and attnum > 0
B: select relname, attname from tabs join cols using (id)

-- case: listed-table-is-dropped-before-the-load
create table app_orders (id int); create table app_import (id int)
create materialized view tabs as select oid as id, relname from pg_class where relname like 'app\_%'
begin; refresh materialized view tabs
B: drop table app_import
commit
B: select relname from tabs order by 1

-- case: transaction-longer-than-a-batch
do $$ begin for i in 1..520 loop execute format('create function f%s() returns int language sql as ''select 1''', i); end loop; end $$
B: select count(*), count(distinct xmin::text) from pg_proc where pronamespace = 'public'::regnamespace
