-- The other compute node decides nothing a second time.

-- case: now-literal-differs-between-nodes
create table ev(id int primary key, at timestamptz default 'now', k int); create unique index on ev (k) where at >= 'now'; create view cutoff as select timestamptz 'now' as at
insert into ev(id, k) values (1, 1)
B: insert into ev(id, k) values (2, 2)
select count(distinct at) from ev
B: select count(*) from ev join cutoff using (at)
B: insert into ev select 3, at, k from ev where id = 1

-- case: replay-binds-another-table
create schema acme; create table price(v int); insert into price values (1)
begin; set local search_path = acme, public; create view public.offer as select v from price
B: create table acme.price as select 2 as v
commit
B: select 1
select * from offer
B: select * from offer

-- case: matview-unpopulated-on-other-node
create role clerk; grant clerk to current_user
create schema vault; create view vault.v as select 1 as a; grant create on schema public to clerk
set role clerk; create materialized view inventory as select oid::regclass as rel from pg_class where relname = 'v'
select count(*) from inventory
B: select count(*) from inventory

-- case: alter-role-set-role
create role clerk; grant clerk to current_user
do $$ begin execute format('alter role current_user in database %I set role = clerk', current_database()); end $$
create view marker as select 1 as a
B: select * from marker

-- case: domain-used-by-temporary-table
create domain qty as int
B: create temp table scratch(n qty); insert into scratch values (1)
do $$ begin alter domain qty add check (value > 0); exception when feature_not_supported then null; end $$
create view marker as select 1 as a
B: select * from marker

-- case: generated-check-names-of-two-transactions
begin; create table order_item (price int check (price > 0))
B: create table "order" (item_price int check (item_price > 0))
commit
select conrelid::regclass::text, conname from pg_constraint where connamespace = 'public'::regnamespace order by 1
B: select conrelid::regclass::text, conname from pg_constraint where connamespace = 'public'::regnamespace order by 1

-- case: skipped-drop-hits-table-of-later-schema
create schema acme
begin; set local search_path = acme, public; drop table if exists report
B: create table report (id int primary key); insert into report values (1)
commit
select * from report
B: select * from report

-- case: skipped-drop-hits-composite-type
begin; drop type if exists pair
B: create type pair as (a int, b int)
commit
select to_regtype('pair')
B: select to_regtype('pair')

-- case: skipped-index-is-created-on-other-node
create table t_old (a int); create unique index k on t_old (a); create table t (a int not null); insert into t values (1), (1)
begin; create unique index if not exists k on t (a)
B: drop table t_old
commit
B: select indexname from pg_indexes where tablename = 't'
B: select count(*) from (values (1)) v (a) left join t using (a)

-- case: table-lands-in-schema-made-meanwhile
begin; create table t (id int primary key); insert into t values (1)
B: create schema authorization current_user
commit
B: select schemaname = 'public' from pg_tables where tablename = 't'
B: select * from t

-- case: search-path-read-after-statement
create schema acme; create table t (id int primary key); create table acme.t (id int primary key); insert into t values (1)
create function valid(int) returns bool language plpgsql as $$ begin set local search_path = acme, public; return $1 > 0; end $$
alter table t add constraint k check (valid(id))
B: select conrelid::regclass from pg_constraint where conname = 'k'
B: insert into t values (-1)

-- case: oid-literal-in-default
create temp table shift (a text primary key, b text unique); create sequence s
do $$ begin execute format('create table t (id bigint default nextval(%L::regclass), a int)', 's'::regclass::oid); exception when feature_not_supported then create table t (id bigint default nextval('s'), a int); end $$
B: select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 't'::regclass
B: insert into t (a) values (1)

-- case: bound-with-null-element
create table p (k text[]) partition by list (k); create table rest partition of p default
set array_nulls = off
do $$ begin create table p1 partition of p for values in (array[null]::text[]); exception when feature_not_supported then null; end $$
reset array_nulls
B: insert into p values (array[null]::text[])
select count(*) from p where k = array[null]::text[]

-- case: create-as-forgets-unlogged
create unlogged table t as select 1 as a
select relpersistence from pg_class where oid = 't'::regclass
B: select relpersistence from pg_class where oid = 't'::regclass

-- case: password-with-backslash
do $$ begin execute format('create role pw password %L', 'a\b'); end $$
B: select count(*) from pg_roles where rolname = 'pw'

-- case: domain-within-array-is-checked-again
create domain tag as text not null; create table t (id int, name tag); insert into t values (1, 'a')
create materialized view m as select g, array_agg(name) as names from generate_series(1, 2) g left join t on id = g group by g
B: select * from m order by 1

-- case: overloaded-regproc-cannot-be-read
create materialized view m as select 'abs(int)'::regprocedure::regproc as f
B: select * from m

-- case: weaker-lock-than-applier-needs
create domain tag as text not null; create table t (id int, name tag); insert into t values (1, 'a')
create materialized view m as select g, array_agg(name) as names from generate_series(1, 1) g left join t on id = g group by g; create unique index on m (g)
delete from t
B: begin; select * from m
refresh materialized view concurrently m -- at once
B: select * from m
B: commit
B: select * from m

-- case: create-as-with-type-of-closed-schema
create role analyst; grant analyst to current_user; grant create on schema public to analyst
create schema internal; create type internal.state as enum ('new'); create table t (s internal.state); insert into t values ('new'); grant select on t to analyst
set role analyst; create table report as select * from t; reset role
B: select * from report

-- case: temporary-function-fills-new-column
create table t (id int primary key); insert into t values (1); create function pg_temp.initial() returns int stable language sql as 'select 7'
do $$ begin alter table t add a int default pg_temp.initial(), alter a set default 0; exception when feature_not_supported then alter table t add a int default 7; end $$
B: select * from t

-- case: temporary-column-type-names-function
create temp table scratch (a int); create function f(int) returns int language sql as 'select 1'
do $$ begin drop function f(scratch.a%type); exception when feature_not_supported then drop function f(int); end $$
B: select to_regproc('f')

-- case: trigger-from-temporary-table
create table t (id int); create temp table scratch (id int); create function f() returns trigger language plpgsql as $$ begin return null; end $$
do $$ begin create constraint trigger k after insert on t from scratch for each row execute function f(); exception when feature_not_supported then null; end $$
create view marker as select 1 as a
B: select * from marker

-- case: statistics-in-temporary-schema
create table t (a int, b int)
create statistics pg_temp.st on a, b from t
drop statistics pg_temp.st
create view marker as select 1 as a
B: select * from marker

-- case: like-source-revoked-meanwhile
create role copier; grant copier to current_user; grant create on schema public to copier; create table model (id int); grant select on model to copier
begin; set local role copier; create table t (like model)
B: revoke select on model from copier
commit
B: select * from t

-- case: overload-made-meanwhile
create function f(a int) returns int language sql as 'select 1'
begin; create view v as select f(1)
B: create function f(a int, b int default 0) returns int language sql as 'select 2'
commit
B: select * from v

-- case: clock-moves-within-transaction
begin; create table p (at timestamptz constraint k check (at > 'now')); create table c (at timestamptz constraint k check (at > 'now')); alter table c inherit p; commit
B: select count(*) from pg_inherits where inhparent = 'p'::regclass

-- case: index-condition-needs-session-setting
create table t (id int primary key, a int); create function tenant() returns int immutable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
set app.tenant = 1
create index k on t (id) where a = tenant()
B: select to_regclass('k')

-- case: password-with-escaped-quote
set standard_conforming_strings = off
create role quote password 'it\'s'
B: select count(*) from pg_roles where rolname = 'quote'

-- case: domain-check-meets-stale-rows
create domain qty as int; create table t (n int); insert into t values (-1); create materialized view m as select n::qty from t
update t set n = 1
begin; refresh materialized view m; alter domain qty add check (value > 0); refresh materialized view m; commit
B: select * from m
