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
K: alter table t reset (distribute_by); alter table t set (distribute_by = k, partitions = 2)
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
K: alter table t reset (distribute_by)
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

-- case: redistribution-keeps-what-partitioned-tables-lack
create table room(id int primary key); insert into room values (1), (2); create table log(what text)
create table t(id int primary key, room int, during int4range, exclude using gist (during with &&)); insert into t select g, g % 3 + 1, int4range(g * 10, g * 10 + 5) from generate_series(1, 20) g
create function note() returns trigger language plpgsql as $$ begin insert into log values (tg_name || tg_table_name); return null; end $$
K: alter table t set (distribute_by = id, partitions = 2)
alter table t add constraint t_room_fkey foreign key (room) references room not valid, cluster on t_pkey, add number int generated always as identity
create constraint trigger late after insert on t deferrable initially deferred for each row execute function note(); create trigger each_row after insert on t referencing new table as added for each row execute function note()
K: alter table t set (distribute_by = room, partitions = 3)
B: insert into t values (21, 1, '[11,12)')
B: insert into t values (21, 3, '[1,2)')
B: insert into t values (21, 1, '[1,2)') returning number
alter table t alter room type numeric
alter table t alter room type bigint using room + 0
B: insert into t values (22, 2, '[0,2)')
alter table t validate constraint t_room_fkey
K: alter table t reset (distribute_by)
B: insert into t values (22, 2, '[0,2)')
B: insert into t values (22, 2, '[2,3)'); table log
select conname, convalidated from pg_constraint where conrelid = 't'::regclass and contype <> 'n' order by 1
select indexrelid::regclass from pg_index where indisclustered
table log

-- case: global-key-with-another-type
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table t(id int primary key, k int, name varchar(9) unique); insert into t select g, g, chr(64 + g) from generate_series(1, 26) g; insert into t select g + 26, g + 26, chr(96 + g) from generate_series(1, 1) g
K: alter table t set (distribute_by = k, partitions = 4)
alter table t alter id type bigint, alter name type text
B: insert into t values (3, 100, 'new')
alter table t alter name type text collate ci
update t set k = 28 where id = 27
alter table t alter name type text collate ci
alter table t alter id type int using id % 26

-- case: shard-level-keys-of-partitions
create table kind(id int primary key); insert into kind values (1), (2)
create table t(id int primary key, kind int, k int); insert into t select g, g % 2 + 1, -g from generate_series(1, 30) g
K: alter table t set (distribute_by = id, partitions = 2)
alter table t add foreign key (kind) references kind on delete cascade
alter table t alter id type text
B: insert into t values ('x', 3)
begin; alter table t alter id type int using id::int + 1; rollback
begin
K: alter table t set (distribute_by = k)
rollback
B: insert into t values ('x', 3)
K: alter table t set (distribute_by = k)
B: insert into t values ('x', 3)
B: delete from kind where id = 1; select count(*) from t
drop table kind cascade

-- case: redistribution-with-deferred-keys-and-another-owner
create role heir; grant heir to current_user; create schema s; grant all on schema s to heir
create table s.p(id int primary key, k int); create table s.c(p int references s.p deferrable initially deferred); insert into s.p select g, g from generate_series(1, 9) g
K: alter table s.p set (distribute_by = id, partitions = 2); alter table s.c set (distribute_by = p, partitions = 2)
alter table s.p owner to heir
set role heir
K: alter table s.p set (distribute_by = k)
reset role; begin; insert into s.c values (3); delete from s.p where id = 5
K: alter table s.p set (partitions = 3)
insert into s.c values (5); commit
B: select * from s.c
set role heir
K: alter table s.p reset (distribute_by)
reset role; select relname, relowner::regrole from pg_class where relnamespace = 's'::regnamespace and relname like 'p%' and relname not like 'p\_p_' order by 1
alter table s.p rename to q; alter table s.q add x int default 4; truncate s.q cascade; insert into s.q values (1, 1); table s.q
drop schema s cascade

-- case: key-leaves-its-collation-and-domain
create domain pos as int check (value > 0); create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false); create collation cc from "C"
create table t(name varchar(20) collate cc primary key, n pos); insert into t select 'Name' || g, g from generate_series(1, 30) g
K: alter table t set (distribute_by = name, partitions = 3)
alter table t alter name type text; drop collation cc
B: select n from t where name = 'Name7'
alter table t alter name type text collate ci
B: select n from t where name in ('NAME7', 'name8', 'nAme9')
B: insert into t values ('name3', 1)
K: alter table t set (distribute_by = n)
alter table t alter n type bigint; drop domain pos; alter table t drop name; drop collation ci
B: select * from t where n = 4

-- case: own-rules-of-a-part-prevent-redistribution
create table t (gone int, id serial primary key, n int default 1, g int generated always as (n + 1) stored, i int generated by default as identity); alter table t drop gone
K: alter table t set (distribute_by = id, partitions = 2)
K: alter table t_p0 alter n set not null
K: do $$ begin alter table t set (partitions = 3); assert false; exception when dependent_objects_still_exist then end $$
K: alter table t_p0 alter n drop not null, alter n set default 2
K: do $$ begin alter table t set (partitions = 3); assert false; exception when dependent_objects_still_exist then end $$
alter table only t alter n set default 3; alter table t add s serial, add at timestamptz default now(), add j int generated always as identity; alter table t alter s type bigint; alter table only t alter at drop default
K: alter table t set (partitions = 3)
insert into t default values returning n
