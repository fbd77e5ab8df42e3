-- case: vacuum-full-rebuilds-expression-index
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table handle(id int primary key, name text); create index on handle (canon(name)); insert into handle select g, 'User.' || g from generate_series(1, 2000) g
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return upper($1); end $$
vacuum full analyze handle
select id from handle where canon(name) = 'USER.7'

-- case: cluster-and-distributed-table
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table t (id int primary key, v text); create table d (like t including all); create unique index on t (canon(v)); create unique index on d (id, canon(v)); create index on d (canon(v)); insert into t values (1, 'Ann'); insert into d select g, 'Ann' || g from generate_series(1, 500) g
K: alter table d set (distribute_by = id, partitions = 2)
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return upper($1); end $$
cluster t using t_pkey
B: insert into t values (2, 'ann')
vacuum full analyze d
B: select id from d where canon(v) = 'ANN7'
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
reindex schema public
B: select id from d where canon(v) = 'ann7'
