-- Rare statements that the other compute node must apply as the first one has run them.

-- case: replica-identity-using-index
create table t (id int not null); create unique index k on t (id)
alter table t replica identity using index k
B: select relreplident from pg_class where oid = 't'::regclass

-- case: cluster-marks-index-on-one-node
create table t (id int primary key); create materialized view m as select 1 as a; create index k on m (a)
cluster t using t_pkey
cluster m using k
B: select indexrelid::regclass::text from pg_index where indisclustered order by 1

-- case: statement-ends-with-fraction
create temp table scratch (a int); create table t (id int, rate numeric)
alter table t alter rate set default .5
create view v as select * from t where rate > .25

-- case: oid-literal-without-cast
create temp table shift (a text primary key, b text unique); create sequence s
do $$ begin execute format('create table t (id bigint default nextval(%L), a int)', 's'::regclass::oid); exception when feature_not_supported then create table t (id bigint default nextval('s'), a int); end $$
B: insert into t (a) values (1) returning id

-- case: skipped-statistics-are-created-on-other-node
create table t_old (a int, b int); create statistics st on a, b from t_old; create table t (a int, b int)
begin; create statistics if not exists st on a, b from t
B: drop table t_old
commit
B: select count(*) from pg_statistic_ext

-- case: unseen-function-changed-later
create function f(bigint) returns text language sql as $$ select 'big' $$
begin; create view v as select f(1)
B: create function f(int) returns text language sql as $$ select 'small' $$
grant execute on function f(int) to public
commit
B: select * from v

-- case: guard-prevents-inlining
create function norm(text) returns text immutable language sql as 'select lower($1)'
create table p (id int, mail text) partition by range (id); create table p1 partition of p default; create index own on p1 (lower(mail))
create index whole on p (norm(mail))
B: select indexname from pg_indexes where tablename = 'p1' order by 1

-- case: reset-all-keeps-parameter-of-library
create extension pg_trgm; create role a_search; select similarity('a', 'b')
alter role a_search set pg_trgm.similarity_threshold = 0.5
alter role a_search reset all
B: select rolconfig from pg_roles where rolname = 'a_search'

-- case: two-tenants-made-at-once
create table counter (id int primary key, n int); insert into counter values (1, 0)
begin; create role a_one
B: begin; update counter set n = n + 1 where id = 1
B: create role a_two
update counter set n = n + 1 where id = 1
B: commit
commit
select * from counter

-- case: support-function-runs-under-loan
create role a_guest; grant a_guest to current_user; grant create on schema public to a_guest; create view marker as select 1 as a
create function closed() returns float8 security definer language plpgsql as $$ begin comment on view public.marker is 'called'; return 1; end $$; revoke all on function closed from public
set role a_guest
create function gap(int, int) returns float8 immutable language plpgsql as $$ begin return public.closed(); exception when insufficient_privilege then return 1; end $$
create type span as range (subtype = int, subtype_diff = gap)
create materialized view m as select span(g, g + 1) as s from generate_series(1, 1000) g
create index on m using gist (s)
reset role
B: select obj_description('marker'::regclass)

-- case: domain-check-runs-under-loan
create role a_reader; grant a_reader to current_user; grant create on schema public to a_reader; create view marker as select 1 as a
create function closed() returns bool security definer language plpgsql as $$ begin comment on view public.marker is 'called'; return true; end $$; revoke all on function closed from public
set role a_reader
create domain code as int; create materialized view earlier as select array[1::code] as a
alter domain code add check (closed()) not valid
create materialized view later as select * from earlier
reset role
B: select obj_description('marker'::regclass)
B: select * from later

-- case: failed-reindex-leaves-index-on-one-node
create function scaled(int) returns int immutable language plpgsql as $$ begin return $1 / coalesce(current_setting('app.scale', true), '1')::int; end $$
create materialized view m as select 1 as a; create index k on m (scaled(a))
set app.scale = 0
reindex index concurrently k

-- case: failed-load-is-not-noticed
create function most() returns int language sql as 'select 9'; create function fits(int) returns bool language plpgsql as $$ begin return $1 <= most(); end $$
create domain qty as int check (fits(value)); create type line_item as (n qty)
create materialized view m as select row(1)::line_item as item
B: select * from m

-- case: domain-check-is-false-later
create table tags (name text primary key); insert into tags values ('new')
create function known(text) returns bool stable language plpgsql as $$ begin return exists (select from public.tags where name = $1); end $$; create domain tag as text check (known(value))
begin; create view v as select '{new}'::tag[] as a; delete from tags; commit
B: select * from v

-- case: quoted-temporary-schema
create temp table scratch (a int)
do $$ begin create function f("pg_temp"."scratch"."a"%type) returns int language sql as 'select 1'; exception when feature_not_supported then create function f(int) returns int language sql as 'select 1'; end $$
B: select f(1)

-- case: database-sets-role
create role a_owner; grant a_owner to current_user
do $$ begin execute format('alter database %I set role = a_owner', current_database()); end $$
create table t (id int)
do $$ begin execute format('alter database %I reset role', current_database()); end $$
B: select * from t

-- case: drop-of-missing-temporary-table
drop table if exists pg_temp.scratch
create function report() returns int language plpgsql as $$ begin drop table if exists pg_temp.work; create temp table work as select 1 as a; return (select a from work); end $$
B: select report()
drop view if exists pg_temp.v
drop sequence if exists pg_temp.s

-- case: drop-of-temporary-and-missing-table
create temp table step1 (a int)
drop table if exists step1, step2
select to_regclass('step1')

-- case: temporary-schema-last-in-path
create type status as enum ('new'); create temp table status (a int)
set search_path = public, pg_temp
alter type status add value 'done'
B: select enum_range(null::status)

-- case: skipped-materialized-view-is-created-on-other-node
create view old_source as select 1 as a; create materialized view m as select * from old_source
begin; create materialized view if not exists m as select 2 as a
B: drop view old_source cascade
commit
B: select to_regclass('m')

-- case: skipped-extension-is-created-on-other-node
create schema old; create extension citext schema old; create collation plain from "C"
begin; create extension if not exists citext; create collation if not exists plain from "C"
B: drop schema old cascade; drop collation plain
commit
B: select to_regtype('citext'), to_regcollation('plain')

-- case: predecessor-is-renamed-meanwhile
create table t (id int primary key); alter table t rename to t_old
begin; create table t (id int primary key)
B: alter index t_pkey rename to t_old_pkey
commit
B: select conname from pg_constraint where conrelid = 't'::regclass

-- case: predecessor-with-truncated-name
create table subscription_invoice_line_item_adjustments_2023 (billing_account_reference_id int); create table subscription_invoice_line_item_adjustments_2024 (billing_account_reference_id int)
create index on subscription_invoice_line_item_adjustments_2023 (billing_account_reference_id)
begin; create index on subscription_invoice_line_item_adjustments_2024 (billing_account_reference_id)
B: drop table subscription_invoice_line_item_adjustments_2023
commit
B: select indexname from pg_indexes where schemaname = 'public'

-- case: known-function-changes-schema
create schema staging; create table staging.t (a int); insert into staging.t values (1)
create function f(bigint) returns text language sql as $$ select 'old' $$; create function staging.f(int) returns text language sql as $$ select 'new' $$
begin; create view v as select f(a) from staging.t
B: alter function staging.f(int) set schema public
commit
B: select * from v

-- case: drop-owned-after-new-table-of-tenant
create role case_tenant; create role case_report; grant case_tenant, case_report to current_user
create schema authorization case_tenant create table t (id serial primary key, body oid) grant select on t to case_report
set role case_tenant; insert into t (body) values (lo_from_bytea(7, 'a')); grant select on large object 7 to case_report; reset role
B: select relacl from pg_class where oid = 'case_tenant.t'::regclass
B: begin; drop owned by case_tenant, case_report cascade; drop role case_tenant, case_report; commit
select count(*) from pg_largeobject_metadata

-- case: text-form-changes-values
create materialized view m as select '<?xml version="1.0" encoding="UTF-8"?><a/>'::xml as x, 'a & (b & c)'::tsquery as q
select x::text, q = 'a & (b & c)' from m
B: select x::text, q = 'a & (b & c)' from m

-- case: inventory-names-temporary-table
create table app_orders (id int); create temp table app_scratch (id int)
create materialized view inventory as select oid::regclass as tab, relname from pg_class where relname like 'app\_%'
B: select relname from inventory order by 1

-- case: index-condition-takes-stored-rows
create function active() returns int immutable language sql as 'select 1'
create materialized view m as select 1 as id, 1 as state, current_setting('app.batch', true) as batch
create unique index partial on m (state) where state = active(); create unique index whole on m (id)
set app.batch = 'monday'
refresh materialized view concurrently m
B: select * from m

-- case: temporary-function-converts-distributed-column
create table t (id int primary key, n int); insert into t values (1, 1), (2, 2)
K: alter table t set (distribute_by = id, partitions = 2)
create function pg_temp.cents(int) returns bigint language sql as 'select $1 * 100::bigint'
alter table t alter n type bigint using pg_temp.cents(n)
B: set statement_timeout = '15s'; select * from t order by id

-- case: domain-check-does-not-accept-null
create function local_time(z text) returns timestamp stable language plpgsql as $$ begin return now() at time zone z; end $$; create domain zone_name as text check (local_time(value) is not null)
create table account (id int primary key, zones zone_name[] default '{UTC}')
B: set statement_timeout = '15s'; insert into account (id) values (1) returning zones::text

-- case: long-migration-swaps-schemas
create schema live; create schema green; create view live.v as select 1 as a; create view green.v as select 2 as a
begin; comment on view live.v is 'retired'
do $$ begin for i in 1..35 loop execute format('create view green.w%s as select 1 as a', i); end loop; end $$
B: create view unrelated as select 1 as a
alter schema live rename to blue; alter schema green rename to live
commit
B: set statement_timeout = '15s'; select * from live.v

-- case: partitioned-table-added-to-extension
create extension citext; create table t (id int primary key) partition by range (id); create table t1 partition of t default
alter extension citext add table t
insert into t values (1)
B: truncate t
alter extension citext drop table t
B: insert into t values (2)
select * from t

-- case: list-from-current-differs
select set_config('search_path', '', false)
create function public.f() returns text language sql set search_path from current as $$ select current_setting('search_path') $$
select public.f()
B: select public.f()
select set_config('search_path', 'Public,"pg_catalog"', false); create function g() returns text language sql set work_mem = '1MB' set search_path from current as $$ select current_setting('search_path') $$
B: select g()

-- case: grantor-is-chosen-once
begin; create role chosen_one
B: create role chosen_two
commit
create role chosen_both in role chosen_one, chosen_two; create role chosen_reader; grant chosen_both to current_user
create table t (id int); create table u (a int, b int); create schema s; create sequence s.n; create function f() returns int return 1
grant select on t, s.n to chosen_one, chosen_two with grant option; grant select (a) on u to chosen_one with grant option; grant select on u to chosen_two with grant option; grant usage on schema s to chosen_one, chosen_two with grant option; grant execute on function f to chosen_one, chosen_two with grant option
set role chosen_both; grant select on t to chosen_reader; grant select (a, b) on u to chosen_reader; grant usage on schema s to chosen_reader; grant select on all sequences in schema s to chosen_reader; grant execute on function f to chosen_reader; reset role
B: select table_name, column_name, grantor from information_schema.column_privileges where grantee = 'chosen_reader'
set role chosen_both; revoke select (a) on u from chosen_reader; reset role
revoke select on t from chosen_one cascade
B: select has_table_privilege('chosen_reader', 't', 'select'), has_column_privilege('chosen_reader', 'u', 'a', 'select')
grant chosen_reader to chosen_both; set role chosen_both; drop owned by chosen_reader; reset role
B: select has_schema_privilege('chosen_reader', 's', 'usage')

-- case: temporary-child-on-other-node
create table t (id int, n int constraint positive check (n > 0)); create table middle () inherits (t)
B: create temp table c () inherits (middle); insert into c values (1, 1)
alter table t add a int
alter table t drop n
alter table t alter n type bigint
alter table t alter n set default 1
alter table t add check (id > 0)
alter table t drop constraint positive
begin; savepoint s; alter table middle add a int
rollback to s; alter table t add if not exists n int, drop if exists a; commit
alter table only t alter n set default 2
alter table t rename n to m
B: select id, m from t
B: drop table c
alter table t add a int
B: select a from middle

-- case: strings-setting-in-capitals
K: do $r$ begin execute $q$SET STANDARD_CONFORMING_STRINGS = off; create view v as select 'a\nb'::text as x$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$

-- case: strings-setting-materialized-view
K: do $r$ begin execute $q$set standard_conforming_strings = off; create materialized view m as select 'a\nb'::text as x$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$

-- case: skipped-drop-of-cast
create type mood as enum ('1')
create cast (mood as int) with inout
create temp table mood (id int)
K: do $r$ begin execute $q$drop cast if exists (mood as int)$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
drop table pg_temp.mood
B: select '1'::mood::int

-- case: statistics-in-temporary-schema-by-path
create table t (a int primary key, b int)
set search_path = pg_temp, public
create statistics st on a, b from t
reset search_path
discard temp
B: select count(*) from pg_statistic_ext

-- case: create-as-with-parameters
create table t with (fillfactor = 50, autovacuum_enabled = false) as select 1 as id
select reloptions from pg_class where oid = 't'::regclass
B: select reloptions from pg_class where oid = 't'::regclass
K: create table u with (distribute_by = id, partitions = 2, fillfactor = 50) as select 1 as id

-- case: statistics-with-only-temporary-path
create table t (a int primary key, b int)
set search_path = pg_temp
create statistics st on a, b from public.t
reset search_path
discard temp
B: create view later as select 1

-- case: extension-with-only-temporary-path
set search_path = pg_temp
K: do $r$ begin execute $q$create extension tsm_system_rows$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
reset search_path
discard temp
B: create view later as select 1

-- case: temporary-index-depends-on-extension
create temp table w (a int); create index w_a on w (a)
alter index w_a depends on extension plpgsql
B: create view later as select 1

-- case: materialized-view-after-setting-was-reset
set standard_conforming_strings = off
reset standard_conforming_strings
create materialized view m as select E'a\nb'::text as x
create materialized view n as select '1' ~ '\d' as x

-- case: temporary-objects-within-constants
create table t (id int primary key, n int); create type pair as (n int, r regclass[]); create domain names as regclass[]; create type span as range (subtype = regclass); create function noop() returns trigger language plpgsql as 'begin return new; end'
create temp table w (a int primary key); create function pg_temp.f() returns int language sql as 'select 1'
K: do $$ begin create view v as select (select cardinality('{w}'::regclass[])); assert false; exception when feature_not_supported then end $$
K: do $$ begin create materialized view v as select cardinality('{w}'::regclass[]); assert false; exception when feature_not_supported then end $$
K: do $$ begin create view v as select '{t,null,w_pkey}'::names::text; assert false; exception when feature_not_supported then end $$
K: do $$ begin create view v as select '{"(1,{w})"}'::pair[]::text; assert false; exception when feature_not_supported then end $$
K: do $$ begin create view v as select '{[w,)}'::span_multirange::text; assert false; exception when feature_not_supported then end $$
K: do $$ begin create view v as select '{w[]}'::regtype[]::text; assert false; exception when feature_not_supported then end $$
K: do $$ begin create view v as select '{pg_temp.f()}'::regprocedure[]::text; assert false; exception when feature_not_supported then end $$
K: do $$ begin alter table t alter n set default cardinality('{w}'::regclass[]); assert false; exception when feature_not_supported then end $$
K: do $$ begin alter table t add m int default cardinality('{w}'::regclass[]); assert false; exception when feature_not_supported then end $$
K: do $$ begin alter table t add check (n > cardinality('{w}'::regclass[])); assert false; exception when feature_not_supported then end $$
K: do $$ begin create index on t (n) where n > cardinality('{w}'::regclass[]); assert false; exception when feature_not_supported then end $$
K: do $$ begin create policy p on t using (n > cardinality('{w}'::regclass[])); assert false; exception when feature_not_supported then end $$
K: do $$ begin create trigger g before insert on t for each row when (new.n > cardinality('{w}'::regclass[])) execute function noop(); assert false; exception when feature_not_supported then end $$
K: do $$ begin create statistics s on (n + cardinality('{w}'::regclass[])) from t; assert false; exception when feature_not_supported then end $$
K: do $$ begin create domain d int default cardinality('{w}'::regclass[]); assert false; exception when feature_not_supported then end $$
K: do $$ begin create function g() returns int return cardinality('{w}'::regclass[]); assert false; exception when feature_not_supported then end $$
K: do $$ begin create function g(n int = cardinality('{w}'::regclass[])) returns int return n; assert false; exception when feature_not_supported then end $$
K: do $$ begin create table p (n int) partition by list ((n + cardinality('{w}'::regclass[]))); assert false; exception when feature_not_supported then end $$
K: do $$ begin create aggregate a (regclass) (sfunc = array_append, stype = regclass[], initcond = '{w}'); assert false; exception when feature_not_supported then end $$
create temp view own as select cardinality('{w}'::regclass[]); create view kept as select '{t}'::regclass[]::text; create table counted as select cardinality('{w}'::regclass[]) as n
create table p (n int) partition by range (n); create table p1 partition of p for values from (minvalue) to (cardinality('{w}'::regclass[]))
alter table t alter n type bigint using cardinality('{w}'::regclass[])
B: select * from kept, counted; insert into p values (0)

-- case: only-distributed-after-setting-was-reset
create table t (id int primary key, v text)
K: alter table t set (distribute_by = id, partitions = 2)
set standard_conforming_strings = off
reset standard_conforming_strings
alter table only t add check (v ~ '\d')

-- case: temporary-constant-in-replaced-default
create table t (id int primary key); create temp table w (a int)
K: do $$ begin alter table t add n int default cardinality('{w}'::regclass[]), alter n set default 0; assert false; exception when feature_not_supported then end $$
