-- case: reindex-schema-concurrently-keeps-inlined-function
create schema app; create function canon(text) returns text language sql immutable as $$ select lower($1) $$; create table app.t (id int primary key, name text); create unique index on app.t (canon(name))
B: insert into app.t values (1, 'A.b')
create or replace function canon(text) returns text language sql immutable as $$ select replace(lower($1), '.', '') $$
reindex schema concurrently app
B: insert into app.t values (2, 'a..b')
select * from app.t

-- case: maintenance-in-read-only-session
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create schema app; create table app.t (id int primary key, name text); create unique index on app.t (canon(name)); insert into app.t values (1, 'A.b')
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return replace(lower($1), '.', ''); end $$
set default_transaction_read_only = on
reindex schema app
B: insert into app.t values (2, 'ab')
vacuum full app.t
reset default_transaction_read_only

-- case: reindex-index-fails-for-its-sibling
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table t (id int primary key, name text); create unique index on t (canon(name)); insert into t values (1, 'a.b'), (2, 'ab')
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return replace(lower($1), '.', ''); end $$
reindex index t_pkey

-- case: reindex-of-constraint-without-index-column
create function area_of(int) returns box language plpgsql immutable as $$ begin return box(point($1, 0), point($1 + 1, 1)); end $$; create table t (x int primary key, exclude using gist (area_of(x) with &&)); insert into t values (0), (5)
create or replace function area_of(int) returns box language plpgsql immutable as $$ begin return box(point($1, 0), point($1 + 9, 1)); end $$
reindex table t

-- case: renewal-of-each-index-exceeds-64
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table t (id int primary key, name text, doc jsonb); create index on t (canon(name)); insert into t values (1, 'a', '{}')
do $$ begin for i in 1..8 loop execute format('create index i%s on t ((doc ->> %L))', i, 'k' || i); end loop; end $$
do $$ begin for i in 1..8 loop execute format('reindex index i%s', i); end loop; end $$
B: select id from t where canon(name) = 'a'
