-- case: domain-check-misses-rows-behind-policy
create role ddl_app; grant ddl_app to current_user
grant create on schema public to ddl_app; set role ddl_app; create domain qty as int; reset role
create table stock(id int primary key, n qty); alter table stock enable row level security; create policy p on stock using (id = 1); grant all on stock to ddl_app; insert into stock values (1, 1), (2, -5), (3, null)
set role ddl_app
alter domain qty add check (value > 0)
alter domain qty set not null

-- case: domain-not-null-on-composite
create type pair as (a int, b int); create domain d as pair; create table t (id int primary key, v d); insert into t values (1, '(1,)')
alter domain d set not null
insert into t values (2, null)

-- case: domain-check-is-read-back-as-other-value
create domain moment as timestamptz; create domain ratio as float8; create table t (at moment, r ratio); insert into t values ('2024-01-01 13:00+05:30', 1.2)
set timezone = 'Asia/Kolkata'; set datestyle = 'SQL, DMY'; set extra_float_digits = -14
alter domain moment add check (value < '2024-01-01 12:00+05:30')
alter domain ratio add check (value > '1.4')
alter table t add check (at < '2024-01-01 12:00+05:30')

-- case: domain-check-on-table-of-another-role
create role ddl_types; grant ddl_types to current_user; grant create on schema public to ddl_types
set role ddl_types; create domain qty as int; reset role
create table t (n qty); insert into t values (1)
set role ddl_types
alter domain qty add check (value > 0)

-- case: ddl-in-domain-check-is-not-logged
create domain d as int; create table t (n d); insert into t values (1); create table p (id int) partition by list (id)
create function made(n int) returns int language plpgsql as $$ begin execute format('create or replace view v%s as select 1 as a', n); return n; end $$
K: do $$ begin execute $q$alter domain d add check (made(value) > 0)$q$; raise 'accepted'; exception when feature_not_supported then null; end $$
K: do $$ begin execute $q$create table p2 partition of p for values in (made(2))$q$; raise 'accepted'; exception when feature_not_supported then null; end $$
B: select viewname from pg_views where schemaname = 'public' order by 1

-- case: check-of-rows-needs-privileges
create table ledger (id int primary key, r int4range); revoke update, delete on ledger from current_user
begin; insert into ledger values (1, '[1,2)'); alter table ledger add exclude using gist (r with &&)
commit
revoke select on ledger from current_user
alter table ledger add exclude using gist (r with -|-)

-- case: check-reads-zone-abbreviation
create table t(id int primary key, at timestamptz); insert into t values (1, '2024-01-01 05:00+08')
set timezone = 'Asia/Shanghai'; set datestyle = 'SQL, DMY'
alter table t add check (at < '2024-01-01 00:00+08')
reset datestyle
select count(*) from pg_constraint where conrelid = 't'::regclass and contype = 'c'

-- case: attach-with-rounded-bound
create table t(x float8) partition by range (x); create table low(x float8); insert into low values (0.6666666666666666)
set extra_float_digits = 0
alter table t attach partition low for values from (0) to (0.6666666666666666)
select count(*) from t
select count(*) from t where x = 0.6666666666666666

-- case: check-on-append-only-table
create table t(id int primary key, n int); revoke update, delete on t from current_user
begin; insert into t values (1, 1); select * from t
alter table t add check (n > 0)
commit
revoke select on t from current_user
alter table t add check (n < 10)

-- case: default-partition-hides-rows-from-check
create role ddl_keeper; grant ddl_keeper to current_user; grant create on schema public to ddl_keeper
create table t(k int) partition by list (k); create table rest partition of t default; insert into t values (1), (2)
alter table rest enable row level security; grant all on rest to ddl_keeper; alter table t owner to ddl_keeper
set role ddl_keeper
create table one partition of t for values in (1)
select * from t where k = 1
reset role

-- case: check-function-escapes-forced-policy
create table allowed(k int primary key); insert into allowed values (1), (2); create policy p on allowed using (k = 1); alter table allowed enable row level security, force row level security
create function is_allowed(v int) returns bool language plpgsql stable as $$ begin return exists (select from allowed where k = v); end $$
create table t(k int); insert into t values (2)
alter table t add check (is_allowed(k))
select is_allowed(2)
