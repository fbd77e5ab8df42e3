-- case: redistribution-in-a-transaction
create table t(id int primary key, k int, v text); insert into t select g, 1000 - g * 7, g from generate_series(1, 40) g
K: alter table t set (distribute_by = id, partitions = 3)
begin; update t set v = 'changed' where id < 5; savepoint s
K: alter table t set (distribute_by = k)
insert into t values (41, 1, 'x'); select v from t where k = 993
rollback to s; select v from t where id = 1
K: alter table t set (partitions = 2); alter table t set (shard = all); alter table t set (distribute_by = 'v, k', partitions = 2)
delete from t where id > 30; select count(*) from t
rollback
B: select count(*), min(v) from t where id in (1, 2, 3, 35)
begin; update t set v = 'changed' where id < 5
K: alter table t set (shard = 2); alter table t set (distribute_by = k, partitions = 2)
insert into t values (41, 1, 'x'); commit
B: select id, v from t where k in (1, 993, 986, 720)

-- case: new-table-forgets-a-key-that-was-rolled-back
begin; create table t(a int, b int); insert into t select g, 1000 - g * 7 from generate_series(1, 40) g
K: alter table t set (distribute_by = a, partitions = 3)
savepoint one; savepoint two
K: alter table t set (distribute_by = b)
insert into t values (41, 41); release two; savepoint three; alter table t alter b type text; insert into t values (42, 42); rollback to three
select a from t where b = 993
rollback to one; insert into t select g, g * 3 from generate_series(50, 70) g; select b from t where a = 7
savepoint four; alter table t alter a type text; insert into t values ('x', 1); rollback to four; insert into t select g, g from generate_series(80, 90) g; commit
B: select count(*) from generate_series(1, 90) g where exists (select from t where a = g offset 0)

-- case: redistribution-keeps-protection-and-triggers
create role clerk; grant clerk to current_user; create table log(what text); create table t(id int generated always as identity, k int, twice int generated always as (k * 2) stored, unique (id) deferrable)
insert into t (k) select g from generate_series(1, 30) g; alter table t add constraint small check (k < 20) not valid; comment on table t is 'kept'
create function note() returns trigger language plpgsql as $$ begin insert into log values (tg_op || tg_table_name); return null; end $$; create trigger note after insert or delete on t for each row execute function note(); create trigger never after update on t for each row execute function note(); alter table t disable trigger never
grant select on t to clerk; alter table t enable row level security; create policy few on t using (k < 4); create statistics both_columns on id, k from t; analyze t
K: alter table t set (distribute_by = id, partitions = 2)
K: alter table t set (distribute_by = k, partitions = 3)
B: set role clerk; select k, twice from t
B: reset role; update t set k = 19 where id = 1; delete from t where id = 2; table log
insert into t (k) values (25)
K: alter table t set (shard = 2)
B: set role clerk; select k, twice from t
B: reset role; update t set k = 18 where id = 1; delete from t where id = 3; table log
insert into t (k) values (5) returning *
select obj_description('t'::regclass), convalidated from pg_constraint where conname = 'small'
select attname, inherited from pg_stats where tablename = 't'
alter table t add exclude (twice with =)

-- case: long-keys-move
create table t(name text primary key, k int, doc jsonb, words text[]); create index on t using gin (words)
insert into t select repeat('ä', g * 40) || g, g % 7, jsonb_build_object('g', g), array['w' || g % 5] from generate_series(1, 30) g
K: alter table t set (distribute_by = name, partitions = 2)
K: alter table t set (distribute_by = k, partitions = 3)
B: select k from t where name = repeat('ä', 1200) || 30
alter table t alter k type text using 'k' || k
B: select doc from t where k = 'k3' and words @> '{w3}'
K: alter table t reset (distribute_by, partitions)
B: select md5(string_agg(t::text, ',' order by doc)) from t where words && '{w1,w2}'
insert into t values (repeat('ä', 1200) || 30)

-- case: other-count-for-an-expression
create table t(gone int, name text, n int) partition by hash (lower(name), n); alter table t drop gone; create table t_a partition of t for values with (modulus 2, remainder 0); create table t_b partition of t for values with (modulus 2, remainder 1)
insert into t select 'N' || g, g from generate_series(1, 30) g
K: alter table t set (partitions = 2)
K: alter table t set (partitions = 3)
B: select count(*) from generate_series(1, 30) g where exists (select from t where lower(name) = 'n' || g and n = g offset 0)
alter table t alter name type varchar(9)
K: alter table t alter n type bigint using n + 1; alter table t alter n type int using n - 1
B: select count(*) from generate_series(1, 30) g where exists (select from t where lower(name) = 'n' || g and n = g offset 0)

-- case: moved-rows-meet-their-keys
create table t(id int primary key, email text unique, n int not null check (n < 100)); insert into t select g, 'e' || g, g from generate_series(1, 30) g
create table c(t int references t); insert into c values (1), (30)
K: alter table t set (distribute_by = id, partitions = 3); alter table c set (distribute_by = t, partitions = 2)
alter table t alter id type bigint using id % 29
alter table t alter id type bigint using id + 1
alter table t alter id type bigint using nullif(id, 7)
alter table t alter id type bigint using 31 - id, alter email type text using 'e' || id % 29
alter table t alter id type bigint using 31 - id, alter n type bigint using n * 10
alter table t alter email type int using substr(email, 2)::int % 29
alter table t alter id type text
alter table t alter id type numeric, add seen serial, add twice numeric generated always as (id * 2) stored, add drawn float8 not null default random()
B: select count(distinct seen), count(distinct drawn), sum(twice) from t where id in (1, 2, 3, 4, 5, 6, 30)
insert into t (id, n) values (31, 1) returning seen
B: delete from t where id = 30
B: insert into c values (40)
alter table c drop constraint c_t_fkey, alter t type uuid using md5(t::text)::uuid
B: select * from c where t = md5('30')::uuid
alter table c alter t type text using case when random() < 2 then md5(random()::text) end; select count(*) from c a where exists (select from c where t = a.t offset 0)

-- case: errors-of-rewrites-name-the-table
create table t(id int primary key, n int check (n < 100), u int unique); insert into t select g, g, g from generate_series(1, 30) g
K: alter table t set (distribute_by = id, partitions = 2)
create function error_of(q text) returns text language plpgsql as $$ declare tab text; con text; begin execute q; return null; exception when others then get stacked diagnostics tab = table_name, con = constraint_name; return concat_ws(' ', sqlerrm, tab, con); end $$
select error_of('alter table t alter n type bigint using n * 10')
select error_of('alter table t alter id type bigint using nullif(id, 3)')
select error_of('alter table t alter id type bigint using id % 20')
select error_of('alter table t alter u type bigint using u % 3')
select error_of('alter table t add r int not null default nullif((random() * 0)::int, 0)')

-- case: using-for-a-partitioned-table
create table t(month int, id int, price text default null, note text) partition by list (month); create table t1 partition of t for values in (1); create table t2 partition of t for values in (2) partition by hash (id); create table t2a partition of t2 for values with (modulus 2, remainder 0); create table t2b partition of t2 for values with (modulus 2, remainder 1)
create index on t (price); insert into t select g % 2 + 1, g, g from generate_series(1, 20) g
alter table t alter price type int using price::int * 2, add more int default 4
alter table t alter month type date using current_date
alter table t alter id type date using current_date
alter table only t alter note type int using 1
B: select sum(price), sum(more) from t where price > 10
K: alter table t2 set (partitions = 2); alter table t alter id type text; alter table t2 set (distribute_by = price, partitions = 3); alter table t alter id type int using id::int
B: select id from t where month = 2 and price in (2, 6, 10)
