-- case: kept-command-runs-before-new-column
create type pair as (a int, b text); create table t(a int); insert into t values (1)
alter table t add b text, of pair
B: select * from t
create table u(a int, b text)
alter table u drop b, of pair
B: select relname, reloftype::regtype from pg_class where relname in ('t', 'u')

-- case: domain-check-with-own-collate
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false); create domain email as text collate ci
create table t(e email); insert into t values ('a@b')
alter domain email add constraint has_at check (value ~ '@' collate "C")
B: insert into t values ('nobody')

-- case: domain-is-not-validated-again
create function ok(int) returns bool immutable language plpgsql as 'begin return $1 > 0; end'; create domain d as int constraint fine check (ok(value))
create table t(n d); insert into t values (5)
create or replace function ok(int) returns bool immutable language plpgsql as 'begin return $1 > 10; end'
alter domain d validate constraint fine

-- case: row-type-in-materialized-view
create table t(id int primary key); insert into t values (1); create materialized view m as select t as whole from t
alter table t add n int not null default 5
B: select * from m

-- case: inherit-needs-not-null-of-new-key
create table base(id int not null); create table t(id int); insert into t values (1)
alter table t add primary key (id), inherit base
B: select * from base

-- case: using-index-before-drop
create table t(id int not null, parent int); create unique index t_id on t(id); alter table t add foreign key (parent) references t(id); insert into t values (1, 1)
alter table t drop parent, add primary key using index t_id
B: select * from t

-- case: index-expression-fails-for-old-row
create table t(id int primary key, v text); insert into t values (1, '(1,2)'), (2, 'bad')
create index a on t using spgist ((point(v::float8, 0)))
create index b on t using brin ((v::int))
create index c on t(id) where v::int > 0
B: select indexname from pg_indexes where tablename = 't'

-- case: counter-repeats-numbers-of-temporary-child
create table t(n int); insert into t values (1), (2); create temp table stage() inherits (t); insert into stage values (3), (4)
K: do $$ begin alter table t add id serial; raise 'accepted'; exception when feature_not_supported then null; end $$
select * from t
drop table stage

-- case: kept-index-forgets-deferred-duplicate
create table t(id int primary key, pos int, constraint k unique (pos) deferrable initially deferred); insert into t values (1, 1)
begin; insert into t values (2, 1); alter table t alter pos type integer
commit
B: select * from t
delete from t where id > 1
begin; insert into t values (3, 1); alter table t drop constraint k, add constraint k unique (pos) deferrable
commit
B: select * from t

-- case: logged-table-refers-to-unlogged
create unlogged table p(id int primary key); create table c(p int)
alter table c add foreign key (p) references p
create table d(p int references p)
B: select conname from pg_constraint where confrelid = 'p'::regclass

-- case: copying-alter-checks-key-that-is-not-valid
create table p(id int primary key); create table c(id int primary key, p int, n int, s varchar(20)); insert into c values (1, 9, 1, 'a')
alter table c add foreign key (p) references p not valid
begin; alter table c alter n type bigint; rollback
alter table c alter n type bigint
alter table c alter s type text
alter table c add state text not null default 'new'
B: select * from c

-- case: bound-of-domain-over-enum-cannot-be-parsed
create type state as enum ('new', 'done'); create domain required_state as state not null
create table t(id int, s required_state) partition by list (s); create table rest partition of t default; insert into t values (1, 'new')
create table done partition of t for values in ('done')
create table fresh partition of t for values in ('new')
insert into t values (2, 'done')
B: select tableoid::regclass::text, * from t

-- case: retype-makes-own-key-of-partition-inherited
create table t(k int, code varchar(10)) partition by list (k); create table a partition of t for values in (1); create unique index whole on t(k, code); alter table a add constraint own unique (k, code); insert into t values (1, 'x')
alter table t alter code type varchar(20)
drop index whole
B: insert into t values (1, 'x')
select * from t

-- case: set-schema-claims-no-new-name
create schema archive; create table t(id int primary key); insert into t values (1)
begin; alter table t set schema archive
B: do $$ begin create view archive.t as select 2 as id; exception when unique_violation or duplicate_table then null; end $$
commit
B: select * from archive.t
select * from archive.t

-- case: table-and-type-claim-different-names
begin; create table status(id int primary key); insert into status values (1)
B: do $$ begin create type status as enum ('new'); exception when unique_violation or duplicate_object then null; end $$
commit
B: select * from status
select typtype from pg_type where typname = 'status'

-- case: unlogged-and-parameters-in-catalogs
create unlogged table t (id int primary key) with (fillfactor = 70)
create table c (id int references t)
alter table t set logged
select relpersistence, reloptions from pg_class where oid = 't'::regclass
create table p (id int) partition by list (id) with (fillfactor = 70)
alter table t set (autovacuum_enabled = off, toast.autovacuum_enabled = off), reset (fillfactor); create unlogged table u (id serial primary key) with (fillfactor = 50)
K: alter table t set (distribute_by = id, partitions = 2)
alter table t set (fillfactor = 60), set unlogged
B: select relname, relpersistence, reloptions from pg_class where relname in ('t', 'u')

-- case: foreign-table-statements-reach-table
create table t (id int primary key); insert into t values (1)
drop foreign table if exists t
select * from t

-- case: validate-with-function-of-closed-schema
create role r2s_app; grant r2s_app to current_user; grant create on schema public to r2s_app
create schema private; create function private.ok(int) returns bool language sql immutable as 'select $1 > 0'
create table t (a int); insert into t values (1); alter table t add constraint k check (private.ok(a)) not valid; alter table t owner to r2s_app
set role r2s_app
alter table t validate constraint k

-- case: attach-ignores-collation-of-key
create table t(name text collate "und-x-icu") partition by range (name collate "C")
create table low(like t); insert into low values ('apple'), ('Banana')
alter table t attach partition low for values from ('a') to ('m')
B: select name from t
create table caps(like t); insert into caps values ('Zebra')
alter table t attach partition caps for values from ('A') to ('a')
B: select name from t

-- case: default-partition-ignores-collation-of-key
create table t(name text collate "C") partition by range (name collate "und-x-icu"); create table rest partition of t default
insert into t values ('Banana')
create table low partition of t for values from ('a') to ('m')
B: select name from t where name collate "und-x-icu" = 'Banana'

-- case: index-named-in-owner-script
create role index_heir; grant index_heir to current_user; create table t (id int primary key)
alter index t_pkey owner to index_heir
B: select relowner = current_user::regrole from pg_class where relname = 't_pkey'
