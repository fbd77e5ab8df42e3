-- case: reindex-rolled-back-keeps-new-entries
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table handle(id int primary key, name text); create unique index on handle (canon(name)); insert into handle select g, 'User.' || g from generate_series(1, 2000) g
analyze handle
begin
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return replace(lower($1), '.', ''); end $$
reindex table handle
rollback
select id from handle where canon(name) = 'user.7'
insert into handle values (9000, 'USER.7')
select count(*) from handle

-- case: reindex-in-migration-transaction
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table applied(v int primary key); create table handle(id int primary key, name text); create index on handle (canon(name)); insert into handle select g, 'User.' || g from generate_series(1, 2000) g
analyze handle
begin; insert into applied values (1)
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return replace(lower($1), '.', ''); end $$
reindex table handle
commit
select id from handle where canon(name) = 'user7'

-- case: brin-inet-strategies-are-swapped
create table t (id int primary key, a inet); insert into t select g, inet '10.0.0.0' + g from generate_series(1, 2900) g; insert into t values (0, '10.0.0.0/8')
create index on t using brin (a)
analyze t
set enable_seqscan = off
select count(*) from t where a << '10.0.1.0/28'
select id from t where a >> '10.0.1.5'
delete from t where a << '10.0.2.0/29'

-- case: gist-trigrams-with-threshold-zero
create extension pg_trgm; create table t (id int primary key, v text); insert into t select g, 'n' || g from generate_series(1, 2000) g
create index on t using gist (v gist_trgm_ops)
analyze t
set enable_seqscan = off; set pg_trgm.similarity_threshold = 0
select count(*) from t where v % 'zebra'
prepare q (text) as select count(*) from t where v % $1; set plan_cache_mode = force_generic_plan
execute q ('zebra')

-- case: digest-ignores-added-attribute
create type rule as (a int); create table t (id int primary key, r rule unique); insert into t values (1, row(1))
alter type rule add attribute q tsquery
insert into t values (2, row(2, 'cat'))
insert into t values (3, row(2, 'dog')) on conflict do nothing
select id from t order by id

-- case: reindex-leaves-inlined-function-in-other-session
create function canon(text) returns text language sql immutable as $$ select lower($1) $$; create table t (id int primary key, v text); create unique index on t (canon(v))
insert into t values (1, 'Ann')
insert into t values (2, 'Bob')
B: create or replace function canon(text) returns text language sql immutable as $$ select upper($1) $$
B: reindex table t
insert into t values (3, 'ann')
insert into t values (4, 'Cy')
B: insert into t values (5, 'cy')
select id from t order by id

-- case: reindex-schema-skips-tables-of-others
create role schema_owner; grant schema_owner to current_user; create schema s authorization schema_owner
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$; create table s.t (id int primary key, v text); create unique index on s.t (canon(v)); insert into s.t values (1, 'Ann')
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return upper($1); end $$
set role schema_owner
reindex schema s
reset role
insert into s.t values (2, 'ann')

-- case: reindex-renews-another-index-instead
create type pair as (a int, b int); create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table t (id int primary key, v text, p pair); create unique index by_name on t (canon(v)); create index on t (p); insert into t values (1, 'Ann', row(1, 1))
alter type pair drop attribute b
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return upper($1); end $$
reindex index by_name
insert into t values (2, 'ann')

-- case: reindex-does-not-check-exclusion
create function slot(int) returns int4range language plpgsql immutable as $$ begin return int4range($1, $1 + 1); end $$; create table t (id int primary key, exclude using gist (slot(id) with &&)); insert into t values (1), (2)
create or replace function slot(int) returns int4range language plpgsql immutable as $$ begin return int4range($1, $1 + 5); end $$
reindex table t

-- case: failed-reindex-removes-digest
create function canon(text) returns text language plpgsql immutable as $$ begin return $1; end $$; create table t (id int primary key, v text); create unique index on t (canon(v)); insert into t values (1, 'ann'), (2, 'Ann')
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
reindex table t
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return $1; end $$
insert into t values (3, 'Ann')

-- case: expression-of-unusable-index-is-not-computed
create table t (id int primary key, x text, y text); create index on t using gist (point(x::float8, y::float8))
insert into t values (1, 'north', '2')
select count(*) from t
