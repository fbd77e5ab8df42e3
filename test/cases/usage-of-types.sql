-- A stored expression needs USAGE on its types, as in PostgreSQL 15.19 and the releases beside it.

-- case: usage-of-types-in-indexes-ordinary
create role clerk; grant clerk to current_user; grant create on schema public to clerk
create type mood as enum ('a', 'b'); create domain small as int; revoke usage on type mood, small from public
create table t (id int primary key, n int, r int4range); insert into t values (1, 1, '[1,2)')
alter table t owner to clerk; set role clerk
create index i1 on t ((n::small))
create index i2 on t (n) where n::small > 0
create unique index i3 on t (id, (case when n > 0 then 'a'::mood end))
alter table t add constraint x1 exclude using gist (r with &&) where (n::small > 0)
create index concurrently i4 on t ((n::small + 1))
select indexname from pg_indexes where tablename = 't'

-- case: usage-of-types-revoked-after-the-definition-ordinary
create role clerk; grant clerk to current_user; grant create on schema public to clerk
create domain small as int; create table t (id int primary key, n int check (n::small > 0), d int default 1::small); create index i on t ((n::small)); insert into t values (1, 1)
alter table t owner to clerk; revoke usage on type small from public; set role clerk
reindex table t
reindex index concurrently i
alter table t add v float8 default random()
create table u1 (like t including indexes)
create table u2 (like t including constraints)
create table u3 (like t including defaults)
alter table t alter n type bigint
truncate t

-- case: usage-of-types-in-indexes-distributed
create role clerk; grant clerk to current_user; grant create on schema public to clerk
create type mood as enum ('a', 'b'); create domain small as int; revoke usage on type mood, small from public
create table t (id int primary key, n int, r int4range); insert into t values (1, 1, '[1,2)')
K: alter table t set (distribute_by = id, partitions = 2)
alter table t owner to clerk; set role clerk
create index i1 on t ((n::small))
create index i2 on t (n) where n::small > 0
create unique index i3 on t (id, (case when n > 0 then 'a'::mood end))
alter table t add constraint x1 exclude using gist (r with &&) where (n::small > 0)
create index concurrently i4 on t ((n::small + 1))
select indexname from pg_indexes where tablename = 't'

-- case: a-typed-table-needs-usage-of-its-type
create role clerk; grant clerk to current_user; grant create on schema public to clerk
create type pair as (a int, b int); revoke usage on type pair from public; set role clerk; create table t (a int, b int)
alter table t of pair
reset role; grant usage on type pair to clerk; set role clerk; alter table t of pair

-- case: a-table-is-distributed-after-usage-was-revoked
create role clerk; grant clerk to current_user; grant create on schema public to clerk
create domain small as int; create table t (id int primary key, n int); create index on t ((n::small)); insert into t values (1, 1)
alter table t owner to clerk; revoke usage on type small from public; set role clerk
K: alter table t set (distribute_by = id, partitions = 2)
K: alter table t set (partitions = 3)
table t
