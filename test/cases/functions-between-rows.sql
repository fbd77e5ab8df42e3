-- Functions of users that need the connection while a row from it is in use.

-- case: index-function-reads-the-shard-of-its-table-ordinary
create table k (n int); insert into k values (1)
create function f(a int) returns int4range immutable language plpgsql as $$ begin return int4range(a, a + (select n from public.k)); end $$
create table t (id int primary key, a int, exclude using gist (f(a) with &&)); insert into t values (1, 1)
B: insert into t values (2, 1) on conflict do nothing

-- case: global-index-function-reads-a-mirrored-table-distributed
create table k (n int primary key); insert into k values (10)
K: alter table k set (shard = all)
create function f(a int) returns int immutable language plpgsql as $$ begin return a % (select n from public.k); end $$
create table t (id int primary key, a int); create unique index on t (f(a)); insert into t values (1, 1), (3, 3)
K: alter table t set (distribute_by = id, partitions = 2)
B: insert into t values (4, 11)
B: insert into t values (2, 13)

-- case: check-of-a-domain-reads-a-table-while-a-row-is-decoded
create table k (n int primary key, filler text); insert into k select n, repeat('x', 3000) from generate_series(1, 9) n
create function known(a int) returns bool stable language plpgsql as $$ begin return (select length(filler) from public.k where n = a) > 0; end $$
create domain digit as int check (known(value)); create type digits as range (subtype = digit)
create table t (id int primary key, list digit[], span digits, name text); insert into t values (1, '{1,2,3}', '[4,5)', 'one'), (2, '{9}', '[1,9]', 'two')
B: select * from t order by id
B: update t set name = name || cardinality(list) returning *
