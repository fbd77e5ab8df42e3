-- A distributed table where PostgreSQL treats a partitioned table differently from an ordinary one.

-- case: drop-distribution-column
create table t (id int primary key, k int, v text unique); insert into t select g, g % 5, g from generate_series(1, 20) g
create table child (id int references t); insert into child values (3)
K: alter table t set (distribute_by = 'k, id', partitions = 3)
create view keys as select k from t
alter table t drop column k
K: select 1 / count(*) from pg_partition_tree('t') where level = 1
begin; insert into t values (21, 1, 'new'); alter table t drop k cascade; insert into t values (22, 'newer')
select * from t
rollback
B: select * from t
alter table only t drop column if exists k cascade, add column k text default 'again'
B: select * from t
B: insert into t values (30, '3')
B: delete from t where id = 3

-- case: drop-distribution-column-of-new-table
begin; create table t (id serial primary key, v int); insert into t (v) values (1), (2)
K: alter table t set (distribute_by = id, partitions = 2)
do $$ begin alter table t drop id; end $$
commit
B: select * from t

-- case: cascade-reaches-distribution-column
create schema types; create domain types.code as int; create domain code as types.code; create collation bytes from "C"
create table a (k code, v int); create table b (k text collate bytes, v int); create table types.c (k code); create table d (k types.code[], v int)
insert into a values (1, 1), (2, 2); insert into b values ('x', 1), ('y', 2); insert into d values ('{1}', 1)
K: alter table a set (distribute_by = k, partitions = 2); alter table b set (distribute_by = k, partitions = 2)
K: alter table types.c set (distribute_by = k, partitions = 2); alter table d set (distribute_by = k, partitions = 2)
drop domain code
drop domain if exists missing.code cascade
begin; drop domain code cascade; select * from a
rollback
drop schema types cascade
drop collation bytes cascade
B: select * from a, b, d

-- case: drop-owned-reaches-distribution-column
create role typist; grant typist to current_user; grant create on schema public to typist
create domain code as int; alter domain code owner to typist; create table t (k code, v int); insert into t values (1, 1), (2, 2)
K: alter table t set (distribute_by = k, partitions = 2)
drop owned by typist cascade
B: select * from t

-- case: tableoid-in-checks-and-generated-columns
create table t (id int primary key, v int check (tableoid::regclass::text = 't'), own bool generated always as (tableoid = 't'::regclass) stored)
insert into t values (1, 1), (2, 2)
K: alter table t set (distribute_by = id, partitions = 3)
B: insert into t values (3, 3), (4, 4) returning *
update t set v = v + 1 returning *
update t set id = id + 10 returning *
insert into t values (11, 0), (5, 5) on conflict (id) do update set id = 20 where excluded.own returning *
alter table t add check (tableoid = 't'::regclass)
alter table t add check (tableoid <> 't'::regclass)
alter table t add again bool generated always as (tableoid = 't'::regclass) stored
K: alter table t set (partitions = 2)
B: select * from t

-- case: tableoid-in-policies
create table t (id int primary key); insert into t values (1), (2); create table open (name text); insert into open values ('t')
K: alter table t set (distribute_by = id, partitions = 2)
alter table t enable row level security, force row level security
create policy listed on t using (exists (select from open where name = t.tableoid::regclass::text))
B: insert into t values (3) returning *
update t set id = id + 10 returning *
select * from t where id = 11
create policy hidden on t as restrictive using (tableoid::regclass::text <> 't')
select * from t
insert into t values (4)

-- case: information-schema-has-no-parts
create domain code as int; create table t (id serial primary key, c code unique check (c > 0), up int references t, list int[], twice int generated always as (id * 2) stored)
create function nothing() returns trigger language plpgsql as $$ begin return new; end $$; create trigger noted before update of c on t for each row execute function nothing()
grant select, update (c) on t to public; create view v as select * from t
K: alter table t set (distribute_by = id, partitions = 2)
create function rows_of(name text) returns setof text language plpgsql as $$ begin return query execute format('select v::text from information_schema.%I v', name); end $$
select distinct table_name from (select table_name from information_schema.views where table_schema = 'information_schema' offset 0) v, rows_of(table_name) r where r ~ 't.p[01]'
select table_name, column_name, dependent_column from information_schema.column_column_usage
select count(*) from information_schema.check_constraints where constraint_schema = 'public'

-- case: new-parts-need-no-execute-on-trigger-functions
create table t (gone int, id int primary key, v int); alter table t drop gone; create table fired (name text, id int)
create function note() returns trigger language plpgsql as $$ begin insert into fired values (tg_name || tg_argv[0], new.id); return new; end $$
create constraint trigger late after insert on t for each row when (new.v > 1) execute function note('a')
create trigger early before update of v on t for each row when (old is distinct from new) execute function note('b')
revoke execute on function note from public, current_user
K: alter table t set (distribute_by = id, partitions = 2)
K: alter table t set (partitions = 3)
B: insert into t values (1, 1), (2, 2); update t set v = 2
select * from fired
create constraint trigger another after insert on t for each row execute function note('c')

-- case: upsert-computes-all-generated-columns
create table t (id int primary key, v int, n int, twice int generated always as (v * 2) stored); insert into t values (1, 1, 0)
K: alter table t set (distribute_by = id, partitions = 2)
insert into t select g, g, 0 from generate_series(1, 6) g on conflict (id) do update set n = t.n + excluded.twice returning *
insert into t values (7, 7, 0) on conflict (id) do update set n = 1 returning *
update t set id = id + 10 returning *
create table own (like t including all) partition by list (id); create table rest partition of own default
insert into own values (1, 1, 0), (2, 2, 0) on conflict (id) do update set n = 1 returning *
B: select * from t

-- case: columns-with-the-name-of-their-table
create table t (id int primary key, v int, name text); insert into t values (1, 1, 'a'), (2, 2, 'b')
K: alter table t set (distribute_by = id, partitions = 2)
create unique index on t (lower(t.name)) where public.t.v > 0
create index on t (v) where other.v > 0
alter table t add check (t.v > 0), add n int check (t.n > t.v)
alter table t add check (other.t.v > 0)
alter table t add twice int generated always as (t.id * 2) stored
alter table t add exclude (v with =) where (t.v > 1)
alter table t alter n type bigint using t.v + 1
B: insert into t values (3, 3, 'A')
B: insert into t values (3, 0, 'c')
B: select indexdef from pg_indexes where tablename = 't'
B: select conname, pg_get_constraintdef(oid) from pg_constraint where conrelid = 't'::regclass
B: select * from t

-- case: using-heap
K: create table t (id int) using heap with (distribute_by = id, partitions = 2)
K: create table u using heap with (distribute_by = id, partitions = 2) as select 1 as id

-- case: maintenance-of-indexes
create table t (id int, tags int[]); create index ranges on t using brin (id); create index words on t using gin (tags)
K: alter table t set (distribute_by = id, partitions = 2)
select brin_summarize_new_values('ranges'), brin_summarize_range('ranges', 0), brin_desummarize_range('ranges', 0), gin_clean_pending_list('words')
select gin_clean_pending_list('ranges')

-- case: ctid-names-one-row
create table t (k int, v int); create index on t (k); insert into t select g % 10, 0 from generate_series(1, 30) g
K: alter table t set (distribute_by = k, partitions = 4)
select count(distinct ctid) from t
update t set v = 1 where ctid in (select ctid from t limit 5 for update skip locked)
delete from t where ctid = (select ctid from t where k = 3 limit 1) returning k
B: delete from t where ctid not in (select min(ctid) from t group by k)
update t set k = k + 100 where ctid = any (array(select ctid from t order by k limit 3)) returning k
select k from t where ctid = (select ctid from t where k = 7) for update
select k from t

-- case: key-from-index-with-new-type
create table t (id int); insert into t values (1), (2); create unique index ready on t (id)
K: alter table t set (distribute_by = id, partitions = 2)
alter table t add primary key using index ready, alter id type bigint
B: select conname, pg_get_constraintdef(oid) from pg_constraint where conrelid = 't'::regclass
B: insert into t values (2)

-- case: tableoid-in-trigger-condition
create table t (id int primary key, v int); insert into t values (1, 10), (2, 20), (3, 30), (4, 40)
create table log (id int); create function f() returns trigger language plpgsql as $$begin insert into log values (new.id); return new; end$$
create trigger g after update on t for each row when (old.tableoid = 't'::regclass) execute function f()
K: alter table t set (distribute_by = id, partitions = 2)
update t set v = 0
table log

-- case: tableoid-generated-under-policy
create table t (id int primary key, v int, own bool generated always as (tableoid = 't'::regclass and v > 0) stored); insert into t values (1, 1)
K: alter table t set (distribute_by = id, partitions = 2)
alter table t enable row level security, force row level security; create policy p on t using (own)
insert into t values (3, 3)
update t set v = 2
B: table t

-- case: generated-in-upsert-that-updates-inserts-and-moves
create table t (id int primary key, k int, v int, w int, a int generated always as (v * 2) stored, b int generated always as (w * 2) stored); insert into t values (1, 1, 1, 1), (3, 3, 3, 3)
K: alter table t set (distribute_by = k, partitions = 2)
insert into t values (1, 1, 5, 5), (2, 2, 6, 6), (3, 1, 7, 7), (4, 4, 8, 8) on conflict (id) do update set v = excluded.v, k = excluded.k returning *
B: table t

-- case: drop-column-cascades-to-key
create table o (a serial, b int); create domain d as int default nextval('o_a_seq'); create table t (id d, v int)
insert into t values (1, 10), (2, 20), (3, 30), (4, 40)
K: alter table t set (distribute_by = id, partitions = 2)
alter table o drop a cascade
B: table t

-- case: drop-view-type-through-its-rule
create table o (a int); create view w as select a from o; create function f(w) returns int language sql as 'select 1'; create domain d as int default f(null); create table t (id d, v int)
insert into t values (1, 10), (2, 20), (3, 30), (4, 40)
K: alter table t set (distribute_by = id, partitions = 2)
drop table o cascade
B: table t
