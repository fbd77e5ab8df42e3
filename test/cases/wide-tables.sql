-- case: full-rows-of-varchar
do $$ begin execute (select 'create table notes (id int primary key, ' || string_agg('c' || g || ' varchar(1000)', ', ') || ')' from generate_series(1, 17) g); end $$
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg('c' || g || ' varchar(50)', ', ') || ')' from generate_series(1, 60) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat(chr(20013), 50)) || '{"id": 1}' from generate_series(1, 60) g))
create index on t (c60, c59); alter table t add unique (c58)
update t set c57 = c57 || 'x'
alter table t alter c56 type varchar(49)
B: select id, md5(t::text) from t order by id
B: select id from t where c60 > 'a' order by c60, c59 limit 1

-- case: thousand-floats
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg('c' || g || ' float8', ', ') || ')' from generate_series(1, 999) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, g / 7::float8) || '{"id": 1}' from generate_series(1, 999) g))
insert into t (id, c997, c998, c999) values (2, '-0', 'NaN', 5e-324)
B: update t set c999 = c999 * 2, c1 = c998
select id, md5(t::text) from t order by id
select id, c997, c998, c999 from t where c998 > 100 order by c998 desc

-- case: packed-columns-of-all-types
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg('c' || g || ' text', ', ') || ')' from generate_series(1, 200) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat('x', 30) || g) || '{"id": 1}' from generate_series(1, 200) g))
insert into t (id) values (2)
create type mood as enum ('sad', 'glad')
alter table t add a bool default true, add b bigint not null default -5, add c numeric(30,10) default 'NaN', add d bytea default '\x00ff27', add e uuid default 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a00', add f date default 'infinity', add g time default '24:00', add h timestamptz(3) default '-infinity', add i text[] default '{a,NULL,"\\"}', add j jsonb default 'null', add k mood default 'glad', add l char(3) default 'a', add m money default 1.5, add n real default 0.1, add o text default E'it''s \\ \U0001F600'
B: insert into t (id) values (3); insert into t (id, a, c, d, f, o) values (4, null, 1.0000000001, '', '2020-02-29', 'null'), (5, false, null, null, null, repeat('"y', 100000))
update t set a = null, o = '', b = b + 1 where id = 1
update t set b = null
select id, a, b, c, d, e, f, g, h, i, j, k, l, m, n, md5(o) from t order by b, id
select k, sum(b), max(f), sum(c) from t where l = 'a' group by k
insert into t (id, b) values (1, 7), (6, 8) on conflict (id) do update set b = t.b + excluded.b returning id, b
K: alter table t set (distribute_by = id, partitions = 2)
update t set id = id + 10, c200 = id
B: select id, md5(t::text) from t order by id

-- case: changes-of-packed-columns
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg('c' || g || ' text', ', ') || ')' from generate_series(1, 200) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat('x', 30) || g) || '{"id": 1}' from generate_series(1, 200) g))
insert into t (id) values (2)
alter table t rename c200 to last; alter table t drop c199
alter table t alter c198 set not null
alter table t alter c197 type int using length(c197)
create index on t (c196); create index on t (lower(c195)); alter table t add unique (c194)
B: insert into t (id, c194) select 3, c194 from t where id = 1
begin; update t set c193 = 'changed'; alter table t add more varchar(255) default 'm'; alter table t drop c192; update t set more = null where id = 1; select id, more from t order by id
rollback
B: select id from t where c196 like 'x%' and lower(c195) > 'x' for update
B: select id, md5(t::text) from t order by id

-- case: near-the-limit-of-a-row
do $$ begin execute (select 'create table crm (id int primary key, ' || string_agg('c' || g || ' varchar(255)', ', ') || ')' from generate_series(1, 80) g); end $$
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg('c' || g || ' varchar(255)', ', ') || ')' from generate_series(1, 64) g); end $$
insert into t (id, c1) values (1, 'a')
create index on t (lower(c1))
begin; update t set c1 = 'b'; alter table t add more varchar(255)
rollback
select c1 from t

-- case: table-grows-column-by-column
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg('c' || g || ' text', ', ') || ')' from generate_series(1, 174) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat('x', 37) || g) || '{"id": 1}' from generate_series(1, 174) g))
begin; alter table t add a text; alter table t add b text default 'b'; alter table t add c int default 3; update t set b = 'x'
rollback
alter table t add a text; alter table t add b text default 'b'
alter table t drop b; alter table t drop a
alter table t add a text, add b text; create index on t using gin (to_tsvector('simple', c1))
alter table t add c text default 'c'
B: update t set a = 'a', b = c
select id, md5(t::text) from t order by id
truncate t; insert into t (id) values (1)
select id, md5(t::text) from t order by id

-- case: long-primary-key
do $$ begin execute (select 'create table t (id int, ' || string_agg('c' || g || ' text', ', ') || ')' from generate_series(1, 170) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat('x', 37) || g) || '{"id": 1}' from generate_series(1, 170) g))
alter table t add primary key (c170)
B: update t set c170 = repeat(chr(128512), 768)
select id, md5(t::text) from t order by id

-- case: foreign-key-of-packed-column
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg('c' || g || ' text', ', ') || ')' from generate_series(1, 200) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat('x', 30) || g) || '{"id": 1}' from generate_series(1, 200) g))
insert into t (id) values (2)
create table p (code text primary key); insert into p select c200 from t where id = 1
alter table t add foreign key (c200) references p on update cascade on delete set null
update p set code = 'new'
B: update t set c200 = 'none'
select id, c200 from t order by id
delete from p
select id, md5(t::text) from t order by id

-- case: thousand-texts
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg('c' || g || ' text', ', ') || ')' from generate_series(1, 999) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, 'v' || g) || '{"id": 1}' from generate_series(1, 999) g))
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat('w', 37) || g) || '{"id": 2}' from generate_series(1, 400) g))
create table u as select * from t
select md5(u::text) from (select distinct * from u order by c999 limit 5) u order by 1
select t.id, md5(t::text), md5(u::text) from t join u using (c1) order by t.c999
delete from t where c999 = 'v999' returning md5(t::text)
