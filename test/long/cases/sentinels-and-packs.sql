-- case: nan-widened-to-65-digits
-- A refusal passes.
create table m (id int primary key, a numeric(38,2), b numeric(60,30)); insert into m values (1, 'NaN', 'NaN')
do $$ begin alter table m alter a type numeric(65,2), alter b type numeric(65,30); exception when numeric_value_out_of_range or feature_not_supported then null; end $$
B: select * from m

-- case: float-order-behind-computed-date
create table m (id int primary key, d date, t timestamp, f float8); insert into m values (1, '2020-01-01', '2020-01-01', 'NaN'), (2, '2020-01-02', '2020-01-02', 'Infinity'); insert into m select g, date '2021-01-01' + g, date '2021-01-01' + g, g from generate_series(3, 2000) g; analyze m; set enable_sort = off
select id from m order by d + 1, f limit 3
select id from m order by t + interval '1 hour', f limit 3

-- case: nested-choices-grow-exponentially
create table m (id int primary key, k int, a numeric(12,2), b numeric(38,2), c numeric(26), e numeric(40,20)); insert into m values (1, 1, 'NaN', 'NaN', 'NaN', 'NaN'), (2, 1, 1.25, 1e35, 1e26 - 1, 1e-20), (3, 2, -7.77, -7.77, 1 - 1e26, 2e-20), (4, 2, null, 'NaN', 0, null), (5, 3, 'NaN', null, null, 1)
set statement_timeout = '3s'
select id from m where coalesce(coalesce(coalesce(coalesce(coalesce(coalesce(coalesce(coalesce(coalesce(coalesce(coalesce(a + 1, 0.00) + 1, 0.00) + 1, 0.00) + 1, 0.00) + 1, 0.00) + 1, 0.00) + 1, 0.00) + 1, 0.00) + 1, 0.00) + 1, 0.00) + 1, 0.00) > 11 order by id

-- case: sum-of-many-numeric-columns
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# numeric(8,2) default 1', '#', g::text), ', ' order by g) || ')' from generate_series(1, 150) g); end $$
insert into t (id, c1) values (1, 1), (2, 'NaN'); set statement_timeout = '3s'
select id from t where c1 + c2 + c3 + c4 + c5 + c6 + c7 + c8 + c9 + c10 + c11 + c12 + c13 + c14 + c15 + c16 + c17 + c18 + c19 + c20 + c21 + c22 + c23 + c24 + c25 + c26 + c27 + c28 + c29 + c30 + c31 + c32 + c33 + c34 + c35 + c36 + c37 + c38 + c39 + c40 + c41 + c42 + c43 + c44 + c45 + c46 + c47 + c48 + c49 + c50 + c51 + c52 + c53 + c54 + c55 + c56 + c57 + c58 + c59 + c60 + c61 + c62 + c63 + c64 + c65 + c66 + c67 + c68 + c69 + c70 + c71 + c72 + c73 + c74 + c75 + c76 + c77 + c78 + c79 + c80 + c81 + c82 + c83 + c84 + c85 + c86 + c87 + c88 + c89 + c90 + c91 + c92 + c93 + c94 + c95 + c96 + c97 + c98 + c99 + c100 + c101 + c102 + c103 + c104 + c105 + c106 + c107 + c108 + c109 + c110 + c111 + c112 + c113 + c114 + c115 + c116 + c117 + c118 + c119 + c120 + c121 + c122 + c123 + c124 + c125 + c126 + c127 + c128 + c129 + c130 + c131 + c132 + c133 + c134 + c135 + c136 + c137 + c138 + c139 + c140 + c141 + c142 + c143 + c144 + c145 + c146 + c147 + c148 + c149 + c150 > 150

-- case: sort-beside-large-packed-value
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', n int, d date, body text)' from generate_series(1, 180) g); end $$
insert into t (id, n, d, body) select g, -g, date '2020-01-01' + g % 3, case when g < 4 then repeat('x', 2000000) end from generate_series(1, 300) g; analyze t; set enable_sort = off
select id from t order by n desc limit 2
select id, n from t order by d, n limit 200
select d, count(distinct n) from t group by d order by d
select id from t order by n desc limit 1 for update

-- case: overlays-outgrow-page-varchar
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# varchar(50)', '#', g::text), ', ' order by g) || ')' from generate_series(1, 35) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat(chr(128512), 50)) || '{"id": 1}' from generate_series(1, 35) g))
K: set kluster.small_table_rows = 0
do $$ begin execute (select 'alter table t ' || string_agg(replace('alter c# type varchar(100)', '#', g::text), ', ' order by g) || '' from generate_series(1, 35) g); end $$
do $$ begin execute (select 'update t set ' || string_agg(replace('c# = repeat(''y'', 40)', '#', g::text), ', ' order by g) || '' from generate_series(1, 35) g); end $$
B: select id, md5(t::text) from t order by id

-- case: overlays-outgrow-page-not-null
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text not null', '#', g::text), ', ' order by g) || ')' from generate_series(1, 174) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat('x', 40)) || '{"id": 1}' from generate_series(1, 174) g))
K: set kluster.small_table_rows = 0
do $$ begin execute (select 'alter table t ' || string_agg(replace('alter c# drop not null', '#', g::text), ', ' order by g) || '' from generate_series(1, 30) g); end $$
do $$ begin execute (select 'update t set ' || string_agg(replace('c# = repeat(''y'', 40)', '#', g::text), ', ' order by g) || '' from generate_series(1, 30) g); end $$
B: select id, md5(t::text) from t order by id

-- case: dropped-columns-still-fill-page
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# varchar(50)', '#', g::text), ', ' order by g) || ')' from generate_series(1, 35) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat(chr(128512), 50)) || '{"id": 1}' from generate_series(1, 35) g))
begin
do $$ begin execute (select 'alter table t ' || string_agg(replace('drop c#, add d# varchar(50)', '#', g::text), ', ' order by g) || '' from generate_series(1, 8) g); end $$
do $$ begin execute (select 'update t set ' || string_agg(replace('d# = c35', '#', g::text), ', ' order by g) || '' from generate_series(1, 8) g); end $$
commit
B: select id, md5(t::text) from t order by id

-- case: dropped-columns-still-fill-row
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# varchar(1000)', '#', g::text), ', ' order by g) || ')' from generate_series(1, 17) g); end $$
insert into t (id) values (1)
do $$ begin execute (select 'alter table t ' || string_agg(replace('drop c#, add d# varchar(1000)', '#', g::text), ', ' order by g) || '' from generate_series(1, 5) g); end $$
B: select id, md5(t::text) from t order by id

-- case: packed-column-replaced-in-one-step
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', x int)' from generate_series(1, 180) g); end $$
insert into t (id, c1, c2, x) values (1, 'a', 'b', 1)
alter table t alter c1 set not null, drop x, add x text default 'new'
B: select id, md5(t::text) from t order by id
begin; alter table t alter c2 set not null, drop c180, add c180 text default 'y'; rollback
B: select id, md5(t::text) from t order by id

-- case: packed-column-added-with-keys
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ')' from generate_series(1, 180) g); end $$
insert into t (id, c1, c2) values (1, 'a', 'b'); create table p (k numeric primary key, i bigint unique); insert into p values (1, 1)
alter table t alter c1 set not null, add x int default 1 references p (i), add y numeric default 1 unique references p
alter table t alter c2 set not null, add r int4range default '[1,3)', add exclude using gist (r with &&)
B: insert into t (id, c1, c2, y) values (2, 'a', 'b', null)
B: delete from p
B: select id, md5(t::text) from t order by id

-- case: full-key-takes-room-of-other-keys
create table m (v varchar(767), d date, e date unique, primary key (v, d))
insert into m values ('a', '2020-01-01', 'infinity')
select * from m order by v

-- case: full-key-added-later
create table m (v varchar(767), d date); insert into m values ('a', 'infinity'); alter table m add primary key (v, d)
alter table m add a numeric(4) default 1, add unique (v, a)
create table c (v varchar(767), d date, foreign key (v, d) references m on delete cascade)
B: insert into c values ('a', 'infinity')
B: insert into m values ('a', 'infinity') on conflict (v, d) do update set a = 2 returning *
B: delete from m; select * from c

-- case: old-secondary-index-constants
K: set kluster.special_values = off
create table o (id int primary key, d date, t timestamp(0), a numeric(3)); create index on o (d); create index on o (t); create index on o (a)
K: reset kluster.special_values
insert into o values (1, '9999-12-31', '9999-12-31 23:59:59', 999), (2, '0001-01-01', '0001-01-01', -999); insert into o select g, date '2000-01-01' + g, date '2000-01-01' + g, g from generate_series(3, 900) g; analyze o
select id from o where d = 'infinity'
select id from o where d = any ('{infinity}')
select id from o where d >= 'infinity' or a >= 'NaN'
select id from o where a = 'NaN'
select max(d) from o where d = 'infinity'
select max(a) from o where a < 'NaN'
select id from o where t = 'infinity'::timestamp(0)
select id from o where t = 'infinity'::date
delete from o where d = 'infinity'

-- case: old-in-subquery
K: set kluster.default_shard = 1
K: set kluster.special_values = off
create table o (id int primary key, d date, t timestamp(0), a numeric(3)); create index on o (d); create index on o (t); create index on o (a)
K: reset kluster.special_values
insert into o values (1, '9999-12-31', '9999-12-31 23:59:59', 999), (2, '0001-01-01', '0001-01-01', -999); insert into o select g, date '2000-01-01' + g, date '2000-01-01' + g, g from generate_series(3, 900) g; analyze o
create table n (id int primary key, d date, t timestamp(0), a numeric(3)); insert into n values (1, 'infinity', 'infinity', 'NaN'), (2, '-infinity', '-infinity', 5), (3, '2000-01-06', '2000-01-06', null); analyze n
select id from n where d not in (select d from o) order by id
select id from n where a not in (select a from o) order by id
select id from n where t::date in (select d from o) or id = 0 order by id
select id from n where a + 0 in (select a from o) or id = 0 order by id
select id from o where d in (select d from n) or a in (select a from n) order by id

-- case: old-correlated-subquery
K: set kluster.default_shard = 1
K: set kluster.special_values = off
create table o (id int primary key, d date, t timestamp(0), a numeric(3)); create index on o (d); create index on o (t); create index on o (a)
K: reset kluster.special_values
insert into o values (1, '9999-12-31', '9999-12-31 23:59:59', 999), (2, '0001-01-01', '0001-01-01', -999); insert into o select g, date '2000-01-01' + g, date '2000-01-01' + g, g from generate_series(3, 900) g; analyze o
create table n (id int primary key, d date, t timestamp(0), a numeric(3)); insert into n values (1, 'infinity', 'infinity', 'NaN'), (2, '-infinity', '-infinity', 5), (3, '2000-01-06', '2000-01-06', null); analyze n
select id from n where (select count(*) from o where o.d = n.d) > 0 order by id
select id from n where (select count(*) from o where o.t = n.t) > 0 order by id
select id from n where (select count(*) from o where o.a = n.a) > 0 order by id
select id from n where not exists (select from o where o.d = n.d) order by id

-- case: old-join-by-expression
K: set kluster.default_shard = 1
K: set kluster.special_values = off
create table o (id int primary key, d date, t timestamp(0), a numeric(3)); create index on o (d); create index on o (t); create index on o (a)
K: reset kluster.special_values
insert into o values (1, '9999-12-31', '9999-12-31 23:59:59', 999), (2, '0001-01-01', '0001-01-01', -999); insert into o select g, date '2000-01-01' + g, date '2000-01-01' + g, g from generate_series(3, 900) g; analyze o
create table n (id int primary key, d date, t timestamp(0), a numeric(3)); insert into n values (1, 'infinity', 'infinity', 'NaN'), (2, '-infinity', '-infinity', 5), (3, '2000-01-06', '2000-01-06', null); analyze n
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_seqscan = off
select n.id, o.id from n join o on o.d = n.t::date order by 1
select n.id, o.id from n left join o on o.d = coalesce(n.d, '2000-01-01') order by 1
select n.id, o.id from n join o on o.t = n.d order by 1
select n.id, o.id from n join o on o.a = n.a + 0 order by 1
select o.id from n join o using (d) where n.id = 1

-- case: old-lookups-from-other-shard
K: set kluster.default_shard = 1
K: set kluster.special_values = off
create table o (id int primary key, d date, t timestamp(0), a numeric(3)); create index on o (d); create index on o (t); create index on o (a)
K: reset kluster.special_values
insert into o values (1, '9999-12-31', '9999-12-31 23:59:59', 999), (2, '0001-01-01', '0001-01-01', -999); insert into o select g, date '2000-01-01' + g, date '2000-01-01' + g, g from generate_series(3, 900) g; analyze o
K: set kluster.default_shard = 2
create table n (id int primary key, d date, t timestamp(0), a numeric(3)); insert into n values (1, 'infinity', 'infinity', 'NaN'), (2, '-infinity', '-infinity', 5), (3, '2000-01-06', '2000-01-06', null); analyze n
select o.id from n join o using (d) where n.id = 1
select o.id from n join o using (t) where n.id = 1
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_seqscan = off
select n.id, o.id from n left join o using (d) order by 1
select n.id, o.id from n left join o using (a) order by 1
delete from o using n where o.d = n.d returning o.id

-- case: old-child-of-infinite-parent
create table p (d date primary key, a numeric(3) unique, t timestamp(0) unique); insert into p values ('infinity', 'NaN', 'infinity'), ('9999-12-31', 999, '9999-12-31 23:59:59')
K: set kluster.special_values = off
create table c (id int primary key, d date references p on delete cascade, a numeric(3) references p (a) on delete set null, t timestamp(0) references p (t))
K: reset kluster.special_values
insert into c values (1, '9999-12-31', 999, '9999-12-31 23:59:59')
B: delete from p where d = 'infinity'
select * from c

-- case: old-parent-composite-key
K: set kluster.special_values = off
create table p (k int, d date, primary key (k, d))
K: reset kluster.special_values
insert into p values (1, '9999-12-31'), (2, '9999-12-31'); create table c (k int, d date); insert into c values (1, 'infinity')
alter table c add foreign key (k, d) references p
delete from c; alter table c add foreign key (k, d) references p
B: insert into c values (1, 'infinity'), (2, '9999-12-31')
select * from c

-- case: old-and-new-partitions
K: set kluster.special_values = off
create table m (id int, d date, t timestamp(0), a numeric(3), primary key (id, d)) partition by range (d); create table m1 partition of m for values from ('2000-01-01') to ('2030-01-01')
K: reset kluster.special_values
create table m2 partition of m default; insert into m values (1, '2020-01-01', '2020-01-01', 1), (2, 'infinity', 'infinity', 'NaN'), (3, '-infinity', '-infinity', 3)
B: select sum(a), avg(a), min(d), max(t) from m
select id from m where t = 'infinity'::timestamp
select * from m order by d, id

-- case: old-date-key-distributed
K: set kluster.special_values = off
create table m (id int, d date, t timestamp(3), a numeric(3), primary key (d, t, a)); create table c (d date, t timestamp(3), a numeric(3), foreign key (d, t, a) references m on update cascade)
K: reset kluster.special_values
insert into m select g, date '2020-01-01' + g, '2020-01-01 0:0:0.5', g from generate_series(1, 20) g; insert into c select d, t, a from m
K: set kluster.small_table_rows = 0
K: alter table m set (distribute_by = d, partitions = 2)
B: update m set d = d + 100; insert into m values (0, 'infinity', 'infinity', 'NaN')
select * from m natural left join c order by id

-- case: old-column-gets-room-and-rolls-back
K: set kluster.special_values = off
create table p (d date primary key); create table c (id int primary key, d date references p on update cascade)
K: reset kluster.special_values
insert into p values ('2020-01-01'); insert into c values (1, '2020-01-01')
begin; alter table p alter d type date using coalesce(d); insert into p values ('infinity'); rollback
B: insert into c values (2, '2021-01-01')
alter table c alter d type date using coalesce(d); alter table p alter d type date using coalesce(d)
B: update p set d = 'infinity'; select * from c

-- case: old-overlay-gets-room
K: set kluster.special_values = off
create table m (id int primary key, a numeric(5,2) not null, d date not null)
K: reset kluster.special_values
insert into m values (1, 1, '2020-01-01')
K: set kluster.small_table_rows = 0
alter table m alter a type numeric(29,2), alter d drop not null
alter table m alter a type numeric(9,2), alter d type date using coalesce(d)
B: update m set a = a + 'NaN', d = '-infinity'; select * from m

-- case: specials-in-overlays
create table m (id int primary key, a numeric(5,2) not null, d date not null, f real not null); insert into m values (1, 'NaN', '-infinity', 'NaN'), (2, 1, 'infinity', 1)
K: set kluster.small_table_rows = 0
alter table m alter a drop not null, alter d drop not null, alter f drop not null, add e date not null default '-infinity'
create index on m (d desc nulls last, e); update m set a = 'NaN' where id = 2
alter table m alter a type numeric(30,2), alter f type float8
B: set enable_seqscan = off; select * from m where a = 'NaN' order by d desc nulls last, e

-- case: date-formula-old-and-new
K: set kluster.special_values = off
create table o (id int primary key, d date, t timestamp(0), a numeric(3)); create index on o (d); create index on o (t); create index on o (a)
K: reset kluster.special_values
insert into o values (1, '9999-12-31', '9999-12-31 23:59:59', 999), (2, '0001-01-01', '0001-01-01', -999); insert into o select g, date '2000-01-01' + g, date '2000-01-01' + g, g from generate_series(3, 900) g; analyze o
K: set kluster.small_table_rows = 0
alter table o add e date default 'infinity', add s text default 's'; update o set e = '-infinity' where id = 5; create index on o (s, d); create index on o (s, e, id); set enable_seqscan = off
select id from o where s = 's' and d = '2000-01-06'
select id from o where s = 's' and d < 'infinity' order by d desc limit 2
select id from o where s = 's' and e < '0001-01-01'
select count(*) from o where s = 's' and e = 'infinity'

-- case: float-order-in-lateral
create table m (id int primary key, k int not null, f float8 not null); insert into m select k * 10 + i, k, f from unnest('{NaN,1.7976931348623157e308,Infinity,-1.7976931348623157e308,-Infinity,1.5}'::float8[]) with ordinality u (f, i), generate_series(1, 3) k
create table k (k int primary key); insert into k values (1), (2), (3); create index on m (k, f); set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_seqscan = off
select k, x.* from k, lateral (select id, f from m where m.k = k.k order by f desc limit 1) x order by k
select k, (select min(f) from m where m.k = k.k), (select max(f) from m where m.k = k.k) from k order by k
select k from k where (select id from m where m.k = k.k order by f desc limit 1) % 10 = 1 order by k
select k from k where (select f from m where m.k = k.k order by f limit 1) = '-Infinity' order by k

-- case: float-order-with-locks
create table m (id int primary key, k int not null, f float8 not null); insert into m select k * 10 + i, k, f from unnest('{NaN,1.7976931348623157e308,Infinity,-1.7976931348623157e308,-Infinity,1.5}'::float8[]) with ordinality u (f, i), generate_series(1, 3) k
create index on m (f, id); set enable_sort = off
begin; select id from m order by f desc, id desc limit 1 for update
B: select id from m order by f desc, id desc limit 3 for update skip locked -- at once
commit
delete from m where id in (select id from m order by f, id limit 2 for update) returning id

-- case: float-merge-join-and-partitions
create table m (id int primary key, k int not null, f float8 not null); insert into m select k * 10 + i, k, f from unnest('{NaN,1.7976931348623157e308,Infinity,-1.7976931348623157e308,-Infinity,1.5}'::float8[]) with ordinality u (f, i), generate_series(1, 3) k
K: alter table m set (distribute_by = id, partitions = 2)
create index on m (f); set enable_hashjoin = off; set enable_nestloop = off; set enable_sort = off; set enable_hashagg = off
select a.f, count(*) from m a join m b using (f) group by 1 order by 1
select distinct on (k) k, f from m order by k, f desc
select id, rank() over (order by f) from m order by f, id limit 7

-- case: float-primary-key-in-portions
create table m (f float8, id int, s text, primary key (f, id)); insert into m select f, g, 'a' from unnest('{NaN,1.7976931348623157e308,Infinity,-1.7976931348623157e308,-Infinity,1.5}'::float8[]) f, generate_series(1, 400) g; analyze m
select f, id from m where md5(id::text) < '02' order by f desc, id desc limit 9
select f, id from m where (f, id) > ('Infinity', 398) order by f, id limit 4
begin; declare c scroll cursor for select f, id from m order by f, id; move 1599 in c; fetch 3 from c; commit
update m set s = md5(id::text); alter table m alter id type bigint using id + 1
select f, count(distinct s) from m group by f order by f

-- case: float-appended-primary-key
create table m (f float8 primary key, k int, s text); insert into m select f, 1, 'a' from unnest('{NaN,1.7976931348623157e308,Infinity,-1.7976931348623157e308,-Infinity,1.5}'::float8[]) f; create index on m (k); create index on m (lower(s)); set enable_sort = off; set enable_seqscan = off
select f from m order by k, f limit 4
select f from m where k = 1 order by f desc limit 1
select f from m order by lower(s), f limit 4
select f from m where lower(s) = 'a' order by f desc limit 1

-- case: float-parameters-and-choices
create table m (id int primary key, k int not null, f float8 not null); insert into m select k * 10 + i, k, f from unnest('{NaN,1.7976931348623157e308,Infinity,-1.7976931348623157e308,-Infinity,1.5}'::float8[]) with ordinality u (f, i), generate_series(1, 3) k
create index on m (f); set enable_seqscan = off; set plan_cache_mode = force_generic_plan; prepare p (float8, real) as select id from m where f >= $1 and f <= $2 order by id
execute p(1.7976931348623157e308, 'Infinity')
execute p('-Infinity', '-Infinity')
execute p(1.7976931348621163e308, 'NaN')
select id from m where nullif(f, 'NaN') > 0 and f is distinct from 'Infinity' order by id
select id from m order by greatest(f, 0), case when k = 1 then 'NaN' else f end desc, id limit 12

-- case: real-with-nulls-in-index-order
create table m (id int primary key, r real, n int); insert into m select g, ('{NaN,Infinity,-Infinity,1,NULL}'::real[])[g % 5 + 1], nullif(g % 7, 0) from generate_series(1, 1500) g; create index on m (r, n); analyze m; set enable_sort = off
select r, n from m order by r desc, n desc limit 5 offset 340
select r, n from m order by r, n limit 5 offset 255
select max(r), min(r) from m where r < 'NaN'

-- case: numeric-domain-with-nulls-in-index-order
create domain amount as numeric(30,2); create table m (id int primary key, a amount not null, n int); insert into m select g, case when g % 2 = 0 then 'NaN' else 1.0 end, nullif(g % 300, 0) from generate_series(1, 1500) g; create index on m (a, n); analyze m; set enable_sort = off
select a, n from m order by a desc, n desc limit 8
select a, sum(a), max(a), count(*) from m where a in ('NaN', 1) group by a order by a
update m set a = a + 1 where id < 3 returning a

-- case: nan-in-group-expressions
create table m (id int primary key, k int, a numeric(12,2), b numeric(38,2), c numeric(26), e numeric(40,20)); insert into m values (1, 1, 'NaN', 'NaN', 'NaN', 'NaN'), (2, 1, 1.25, 1e35, 1e26 - 1, 1e-20), (3, 2, -7.77, -7.77, 1 - 1e26, 2e-20), (4, 2, null, 'NaN', 0, null), (5, 3, 'NaN', null, null, 1)
select a + 1, (a + 1) * 2, count(*) from m group by a + 1 having (a + 1) * sum(k) > 0 order by 1
select round(a), -round(a) + max(b) from m group by round(a) order by 2, 1
select k, sum(a) - sum(c), coalesce(sum(a), 0), greatest(sum(a), max(a)) from m group by k having sum(a) >= max(a) order by sum(a) desc, k
select k, sum(coalesce(a, 0)), avg(distinct b), avg(case when id > 1 then a else c end) from m group by k order by k

-- case: wide-declared-decimals-keep-scale
create table m (id int primary key, k int, a numeric(12,2), b numeric(38,2), c numeric(26), e numeric(40,20)); insert into m values (1, 1, 'NaN', 'NaN', 'NaN', 'NaN'), (2, 1, 1.25, 1e35, 1e26 - 1, 1e-20), (3, 2, -7.77, -7.77, 1 - 1e26, 2e-20), (4, 2, null, 'NaN', 0, null), (5, 3, 'NaN', null, null, 1)
select a * a * a, count(*) from m group by 1 order by 1
select k, sum(a * e), max(a * e), min(a * a + e), count(distinct a * a + e) from m group by k order by k
select a * a + e, count(*) from m group by 1 order by 1
select k, sum(b * 1.0001), max(b + 0.00001), sum(round(b, 5)), max(floor(b)), min(-b) from m group by k order by k
select id from m order by coalesce(e, a * a) desc, id limit 4

-- case: nan-against-infinite-fields
create table m (id int primary key, d date, a numeric(5)); insert into m values (1, 'infinity', 'NaN'), (2, 'infinity', 1), (3, '-infinity', 'NaN'), (4, null, 'NaN'), (5, '2020-01-01', 2020)
select id from m where extract(year from d) < a order by id
select coalesce(extract(year from d), a), count(*) from m group by 1 order by 1
select max(coalesce(extract(year from d), a)), max(greatest(extract(epoch from d), a)) from m
select id from m where coalesce(extract(year from d), a)::int > 0 and id = 4

-- case: nan-and-infinity-errors-with-null
create table m (id int primary key, a numeric(5), b numeric(5), z int not null, d date, e date); insert into m values (1, 'NaN', null, 0, 'infinity', null), (2, 'NaN', null, 0, null, '-infinity')
select count(*) from m where (a + b)::int > 0
select count(*) from m where d - e > 0
select count(*) from m where a + id / z > 0
select count(*) from m where e - current_date < 0
update m set z = a

-- case: sums-at-the-limits
create table m (id int primary key, k int, a numeric(12,2), b numeric(38,2), c numeric(26), e numeric(40,20)); insert into m values (1, 1, 'NaN', 'NaN', 'NaN', 'NaN'), (2, 1, 1.25, 1e35, 1e26 - 1, 1e-20), (3, 2, -7.77, -7.77, 1 - 1e26, 2e-20), (4, 2, null, 'NaN', 0, null), (5, 3, 'NaN', null, null, 1)
update m set b = b + b, e = e - e
update m set c = c + 0.5 where id = 2
update m set c = c - 0.49 where id = 3
update m set b = b - 1e-30, e = e + 5e-21
update m set b = 'NaN' - b, c = c + 'NaN' where id > 2
update m set a = a + (select null::numeric) where id = 1
select * from m order by id

-- case: repeated-statements-with-specials
create table m (id int primary key, a numeric(20,2), d date); insert into m select g, 123456789012345678.01 from generate_series(1, 80) g
do $$ begin for i in 1..80 loop update m set a = a - ('{1,0.005,0.0049,NaN,-0.015,NULL,7}'::numeric[])[i % 7 + 1] where id = i; update m set d = ('{2020-01-01,infinity,-infinity}'::date[])[i % 3 + 1] where id = i; end loop; end $$
select a, d, count(*) from m group by 1, 2 order by 1, 2
do $$ begin for i in 1..40 loop update m set a = a + 30000000000000000 where id = 7; end loop; end $$

-- case: nan-lookups-across-sizes
K: set kluster.default_shard = 1
create table m (id int primary key, k int, a numeric(12,2), b numeric(38,2), c numeric(26), e numeric(40,20)); insert into m values (1, 1, 'NaN', 'NaN', 'NaN', 'NaN'), (2, 1, 1.25, 1e35, 1e26 - 1, 1e-20), (3, 2, -7.77, -7.77, 1 - 1e26, 2e-20), (4, 2, null, 'NaN', 0, null), (5, 3, 'NaN', null, null, 1)
K: set kluster.default_shard = 2
create table u (id int primary key, x numeric(30), y numeric(38,2)); insert into u select g, g, g from generate_series(0, 2000) g; insert into u values (-1, 'NaN', 'NaN'), (-2, 978097078031415e12, 978097078031415e12); create index on u (x); create index on u (y); analyze m, u
select m.id, u.id from m join u on u.x = m.a order by 1
set enable_hashjoin = off; set enable_mergejoin = off; set enable_material = off; set enable_seqscan = off
select m.id, u.id from m left join u on u.y = m.c order by 1
select id, (select sum(y) from u where x = m.c), (select id from u where y = m.c order by id limit 1) from m order by id

-- case: nan-in-sent-subqueries
create table m (id int primary key, k int, a numeric(12,2), b numeric(38,2), c numeric(26), e numeric(40,20)); insert into m values (1, 1, 'NaN', 'NaN', 'NaN', 'NaN'), (2, 1, 1.25, 1e35, 1e26 - 1, 1e-20), (3, 2, -7.77, -7.77, 1 - 1e26, 2e-20), (4, 2, null, 'NaN', 0, null), (5, 3, 'NaN', null, null, 1)
create index on m (k); create index on m (a)
select id from m where a = (select sum(a) from m i where i.k = m.k) order by id
select id from m where b <= (select max(a) from m i where i.k = m.k) + 1 order by id
select id from m where a in (select sum(a) from m group by k) or id = 0 order by id
select id from m where exists (select from m i where i.a = m.a * 2 and i.id <> m.id) or id = 0 order by id
select id from m where (select max(a) from m i where i.k = m.k) in ('NaN', 0) order by id

-- case: specials-in-global-keys
create table m (id int primary key, a numeric(5,1) unique, d date unique, f float8 unique, t timestamp(0) unique deferrable)
K: alter table m set (distribute_by = id, partitions = 2)
insert into m values (1, 'NaN', 'infinity', 'NaN', '-infinity')
B: insert into m (id, f) values (3, 'NaN')
B: insert into m (id, t) values (3, '-infinity')
insert into m (id, d) values (3, 'infinity') on conflict (d) do update set d = '-infinity' returning *

-- case: specials-in-batched-keys
create table m (d date, a numeric(38,2), n int, s text, primary key (d, a)); insert into m select d, a, 0 from unnest('{2020-01-01,infinity,-infinity,9999-12-31}'::date[]) d, unnest('{1.5,NaN}'::numeric[]) a
update m set s = d::text || a::text
begin isolation level repeatable read; update m set n = n + 1; commit
begin; update m set d = d - 1, a = a + 1
B: update m set n = n + 1
commit
K: alter table m set (distribute_by = d, partitions = 2)
insert into m select * from m on conflict (d, a) do update set n = m.n + 1
begin; delete from m where a = 'NaN'; alter table m add x int; rollback
select * from m order by d, a

-- case: specials-in-partial-keys
create table m (id int primary key, k int, a numeric(5), d date); create unique index on m (k) where d = 'infinity'; create unique index on m (a) where a <> 'NaN'
insert into m values (1, 1, 'NaN', 'infinity'), (2, 1, 'NaN', '9999-12-31')
update m set d = 'infinity' where id = 2
B: insert into m values (3, 1, 1, 'infinity') on conflict (k) where d = 'infinity' do update set a = 3 returning *

-- case: layouts-of-odd-definitions
create schema "a.b:c" create table "x"".y" (gone int, d date, a numeric(3)) create table z (t timestamp(0))
alter table "a.b:c"."x"".y" drop gone, add e date; create table kid (n numeric(2)) inherits ("a.b:c".z); alter table "a.b:c".z add d date default '-infinity'
create table c as select 'infinity'::date d, 'NaN'::numeric(3) a; create table l (like c including all); alter table l rename d to e
create type r as (d date); create table typed of r; alter type r add attribute a numeric(3) cascade
B: insert into "a.b:c"."x"".y" select d, a, d from c; insert into kid values ('infinity', 'NaN'); insert into l table c; insert into typed table c
select * from "a.b:c"."x"".y", kid, l, typed

-- case: layout-option-is-hidden
create table m (d date, a numeric(3))
select column_name, option_name from information_schema.column_options where table_name = 'm'

-- case: narrower-types-with-same-storage
create table m (id int primary key, a numeric(9,2), t timestamp(4), u timestamp); insert into m values (1, 12345.67, '2020-01-01 0:0:0.5555', '2020-01-01 12:00'), (2, 'NaN', 'infinity', '-infinity')
K: set kluster.small_table_rows = 0
alter table m alter a type numeric(5,2)
alter table m alter t type timestamp(1), alter u type date
B: select id from m where t = '2020-01-01 0:0:0.6' and u = '2020-01-01'
alter table m alter a type numeric, alter t type timestamp
B: select * from m order by id

-- case: packed-number-reused-after-rollback
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ')' from generate_series(1, 180) g); end $$
insert into t (id) values (1)
begin; insert into t (id) values (2); savepoint s; alter table t add x text default 'a'; update t set x = 'text'; insert into t (id) values (3); alter table t add z int; rollback to s; alter table t add y int default 7; commit
B: select id, y from t order by id
begin; alter table t add x text; update t set x = 'text'; rollback
alter table t add z int default 8
B: select id, md5(t::text) from t order by id

-- case: first-pack-on-large-table-with-gin
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', tags int[])' from generate_series(1, 174) g); end $$
insert into t (id, tags) values (1, '{1}'); create index on t using gin (tags)
K: set kluster.small_table_rows = 0
alter table t add a text default 'a', add b int not null default 2
alter table t add c date default '-infinity'
alter table t rename a to aa
alter table t drop c1, drop b
B: select id, md5(t::text) from t order by id

-- case: packed-indexes-follow-writes
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', n int, d date, v varchar(20), u uuid)' from generate_series(1, 180) g); end $$
insert into t (id, n, d, v, u) select g, g, date '2020-01-01' + g, 'v' || g, md5(g::text)::uuid from generate_series(1, 200) g
K: set kluster.small_table_rows = 0
create index on t (n); create index on t (v, d); create index on t (u); create index on t (c180); set enable_seqscan = off
begin isolation level repeatable read; select count(*) from t where n > 100
B: update t set n = -n, v = v || ' ', c180 = v, d = 'infinity' where id % 2 = 0; delete from t where id % 5 = 0
select count(*), max(n) from t where n > 100; commit
alter table t rename c180 to last; alter table t rename v to w
select id from t where w = 'v2 ' and d = 'infinity' or last = 'v4' or u = md5('6')::uuid order by id
alter table t drop w, drop n
select count(last) from t

-- case: many-indexes-on-packed-texts
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# varchar(700)', '#', g::text), ', ' order by g) || ')' from generate_series(1, 199) g); end $$
do $$ begin for i in 188..199 loop execute format('create index on t (c%s)', i); end loop; end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, case when g > 187 then repeat(chr(128512), 700) end) || '{"id": 1}' from generate_series(1, 199) g))
update t set c199 = 'a'
update t set id = 2
delete from t returning md5(t::text)

-- case: packed-concurrent-updates
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', a int, b int)' from generate_series(1, 180) g); end $$
insert into t (id, a, b) values (1, 0, 0), (2, 0, 0)
begin; update t set a = a + id
B: update t set b = b + a + 1 where a < 2
commit
begin isolation level serializable; select sum(a) from t
B: update t set b = 9 where id = 1
update t set a = 5 where id = 1
rollback
select id, a, b from t order by id

-- case: packed-triggers-and-generated
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', a int not null check (a < 9), b int, g int generated always as (id + a) stored, s serial)' from generate_series(1, 180) g); end $$
insert into t (id, a) values (1, 1), (2, 2); update t set id = id + 10
create function f() returns trigger language plpgsql as $$ begin new.b = old.a; new.c180 = 'NULL'; return new; end $$; create trigger f before update on t for each row execute function f()
B: update t set c1 = 'x'
insert into t (id, a) values (11, 1) on conflict (id) do update set a = null
update t set a = a + 7
select id, a, b, g, s, c180 from t order by id

-- case: packed-defaults-in-outer-joins
K: set kluster.default_shard = 1
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ')' from generate_series(1, 180) g); end $$
insert into t (id) values (1); alter table t add a int not null default 7, add s text default 'Ä ', add e bytea default '', add f float8 default '-0', add o oid default 4294967295, add j int[] default '{}'; create table k (id int primary key); insert into k values (1), (2)
select k.id, a, s, e, f, o, j from k left join t using (id) order by a, k.id
select s, count(a) from k left join t using (id) group by s order by s
select id from t where s = 'ä ' or s = 'Ä'
K: alter table t set (shard = all)
B: select id, md5(t::text) from t order by id

-- case: packed-keys-on-large-table
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', a int, v varchar(20), p int)' from generate_series(1, 180) g); end $$
insert into t (id, a, v, p) values (1, 1, 'a', 1), (2, 2, 'b', 1)
K: set kluster.small_table_rows = 0
alter table t add unique (a), add unique (v) deferrable; alter table t add foreign key (p) references t (a) on update cascade on delete set null
B: insert into t (id, a) values (3, 1) on conflict (a) do update set a = 5
update t set v = case v when 'a' then 'b' else 'a' end
update t set v = 'a'
alter table t drop constraint t_pkey, add primary key (v, a)
B: delete from t where id = 1; select id, a, v, p from t

-- case: packed-beside-cascade
K: set kluster.default_shard = 1
create table p (id int primary key); insert into p values (1), (2)
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', p int references p on update cascade on delete cascade, n int)' from generate_series(1, 180) g); end $$
create index on t (p, n); create index on t (c180); insert into t (id, p, n, c180) values (1, 1, 1, repeat('x', 2000)), (2, 2, 2, 'b')
update p set id = 3 where id = 1; delete from p where id = 2; set enable_seqscan = off
select id, n from t where p = 3 and n = 1
select id from t where c180 > 'a'

-- case: packed-partitions-with-other-numbers
do $$ begin execute (select 'create table t (gone int, id int, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', a int, d date) partition by list (a)' from generate_series(1, 180) g); end $$
create table t1 partition of t for values in (1); alter table t drop gone; create table t2 (like t); alter table t attach partition t2 default
insert into t (id, a, d, c180) values (1, 1, 'infinity', 'x'), (2, 2, null, 'y'); alter table t add z int default 5
B: update t set a = 3 - a, z = nullif(id, 1)
select id, a, d, c180, z from t order by id

-- case: packed-distribution-and-global-key
do $$ begin execute (select 'create table t (id int, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', k int, u varchar(30), f float8, a numeric(5))' from generate_series(1, 180) g); end $$
insert into t (id, k, u, f, a) select g, g, g, 'NaN', 'NaN' from generate_series(1, 8) g
K: alter table t set (distribute_by = k, partitions = 2)
K: set kluster.small_table_rows = 0
alter table t add unique (u); alter table t alter k type bigint using k + 1, alter a type numeric(40)
B: insert into t (id, k, u) select 9, g, '1' from generate_series(1, 4) g on conflict do nothing
B: select id, md5(t::text) from t order by id

-- case: packed-retypes
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', a varchar(9), b int, c char(4), e text, r real)' from generate_series(1, 180) g); end $$
insert into t (id, a, b, c, e, r) values (1, 'abc   ', 12345, 'a', '{"b":1, "a":2}', 0.1); create type mood as enum ('abc')
alter table t alter b type varchar(3)
alter table t alter a type varchar(3), alter c type char(2), alter r type float8
alter table t alter e type jsonb using e::jsonb, alter a type mood using a::mood, alter b type bigint
alter type mood rename value 'abc' to 'x'; alter table t alter b set not null
B: update t set b = null
B: select a, b, c, e, r from t where a = 'x'

-- case: prepared-writer-after-unpacking
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# text', '#', g::text), ', ' order by g) || ', a int)' from generate_series(1, 180) g); end $$
B: set plan_cache_mode = force_generic_plan; prepare i (int) as insert into t (id, a) values ($1, $1); prepare u as update t set a = a + 10; execute i(1); execute u
create unique index on t (a)
B: execute i(2); execute u
select id, a from t order by id

-- case: wide-groups-and-self-join
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# varchar(10)', '#', g::text), ', ' order by g) || ')' from generate_series(1, 199) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat(chr(128512), 9)) || '{"id": 1}' from generate_series(1, 199) g))
select count(*) from (select distinct * from t) x
select md5(a::text), md5(b::text) from t a join t b on a.c1 = b.c199 order by a.c2, b.c198 limit 1
begin; update t set c199 = 'a'; savepoint s; update t set c1 = 'b'; alter table t add x int; rollback to s; commit
B: select id, md5(t::text) from t order by id

-- case: thousand-columns-with-changes
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# numeric(6,2) not null default 1', '#', g::text), ', ' order by g) || ')' from generate_series(1, 999) g); end $$
insert into t (id, c999) values (1, 'NaN')
K: set kluster.small_table_rows = 0
do $$ begin execute (select 'alter table t ' || string_agg(replace('alter c# drop not null', '#', g::text), ', ' order by g) || '' from generate_series(1, 6) g); end $$
B: select id, md5(t::text) from t order by id

-- case: added-overlays-exceed-columns
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# bool', '#', g::text), ', ' order by g) || ')' from generate_series(1, 985) g); end $$
insert into t (id) values (1), (2)
K: set kluster.small_table_rows = 0
do $$ begin execute (select 'alter table t ' || string_agg(replace('add d# text default ''x''', '#', g::text), ', ' order by g) || '' from generate_series(1, 12) g); end $$
B: select id, md5(t::text) from t order by id

-- case: added-overlays-block-next-column
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# bool', '#', g::text), ', ' order by g) || ')' from generate_series(1, 985) g); end $$
insert into t (id) values (1), (2)
K: set kluster.small_table_rows = 0
do $$ begin execute (select 'alter table t ' || string_agg(replace('add d# text default ''x''', '#', g::text), ', ' order by g) || '' from generate_series(1, 8) g); end $$
alter table t add z int
B: select id, md5(t::text) from t order by id

-- case: dropped-columns-exceed-columns
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# int', '#', g::text), ', ' order by g) || ')' from generate_series(1, 999) g); end $$
insert into t (id) values (1), (2)
do $$ begin execute (select 'alter table t ' || string_agg(replace('drop c#, add d# int', '#', g::text), ', ' order by g) || '' from generate_series(1, 20) g); end $$
B: select id, md5(t::text) from t order by id

-- case: dropped-columns-and-widened-rest
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# varchar(50)', '#', g::text), ', ' order by g) || ')' from generate_series(1, 35) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, repeat(chr(128512), 50)) || '{"id": 1}' from generate_series(1, 35) g))
begin
do $$ begin execute (select 'alter table t ' || string_agg(replace('drop c#', '#', g::text), ', ' order by g) || '' from generate_series(1, 10) g); end $$
do $$ begin execute (select 'alter table t ' || string_agg(replace('add d# varchar(50) unique', '#', g::text), ', ' order by g) || '' from generate_series(1, 10) g); end $$
do $$ begin execute (select 'update t set ' || string_agg(replace('d# = c35', '#', g::text), ', ' order by g) || '' from generate_series(1, 10) g); end $$
commit
B: select id, md5(t::text) from t order by id

-- case: dropped-columns-and-new-text-keys
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# varchar(1000)', '#', g::text), ', ' order by g) || ')' from generate_series(1, 12) g); end $$
insert into t (id) values (1), (2)
do $$ begin execute (select 'alter table t ' || string_agg(replace('drop c#, add d# varchar(700) unique', '#', g::text), ', ' order by g) || '' from generate_series(1, 8) g); end $$
B: select id, md5(t::text) from t order by id

-- case: many-short-foreign-keys
K: set kluster.default_shard = 1
create table p (id varchar(50) primary key); insert into p values ('a')
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# varchar(50) references p', '#', g::text), ', ' order by g) || ')' from generate_series(1, 40) g); end $$
insert into t select * from jsonb_populate_record(null::t, (select jsonb_object_agg('c' || g, 'a'::text) || '{"id": 1}' from generate_series(1, 40) g))
B: select id, md5(t::text) from t order by id

-- case: guards-of-special-values
create table m (id int primary key, k int, a numeric(12,2), d date, f float8); insert into m select g, g % 5, g, date '2020-01-01' + g, g from generate_series(1, 300) g; insert into m values (-1, 7, 'NaN', 'infinity', 'NaN'), (-2, 7, null, '-infinity', 'Infinity'), (-3, 8, 'NaN', null, '-Infinity'); analyze m
select count(*) from m where isfinite(d) and d - date '2020-01-01' > 5
select sum(d - date '2020-01-01') filter (where k < 7), sum(nullif(a, 'NaN')::int), avg(nullif(a, 'NaN')) from m
create index on m (d); create index on m (a); set enable_seqscan = off
select count(*) from m where k < 7 and d > '2020-10-20' and d - date '2020-01-01' > 5
select count(*) from m where k < 7 and a > 290 and a::int % 2 = 0
select id from m where k < 7 order by d - date '2020-01-01' limit 2
create index on m (k)
select count(*) from m where id > 0 and f < 1000 and k > 4 and 14 / (k - 7) in (1, 2)
select count(*) from m where f < 0 and k > 4 and 14 / (k - 7) > 1
select extract(year from d), date_part('year', d), extract(epoch from d::timestamp), count(*) from m where id < 3 group by 1, 2, 3
select min(extract(year from d)), max(date_part('year', d)), max(extract(year from d) * 1.5) from m

-- case: guard-by-equality
create table m (id int primary key, k int, g int, ok bool, s text); insert into m select i, i % 5, 1, true, 'a' from generate_series(1, 600) i; insert into m values (-1, 7, 9, false, 'z'), (-2, 8, 1, true, 'a'); create index on m (k); analyze m; set enable_seqscan = off
select id, s from m where g = 1 and k > 4 and 14 / (k - 7) > 1
select id, s from m where ok and k > 4 and 14 / (k - 7) > 1
select id, s from m where s = 'a' and k > 4 and 14 / (k - 7) > 1

-- case: guard-before-or
create table m (id int primary key, k int, g int, ok bool, s text); insert into m select i, i % 5, 1, true, 'a' from generate_series(1, 600) i; insert into m values (-1, 7, 9, false, 'z'), (-2, 8, 1, true, 'a'); create index on m (k); analyze m; set enable_seqscan = off
select id, s from m where g < 5 and k > 4 and (14 / (k - 7) > 1 or k = 99)
select id, s from m where g < 5 and k > 4 and 14 / (k - 7) not between 1 and 3

-- case: guard-in-changes
create table m (id int primary key, k int, g int, ok bool, s text); insert into m select i, i % 5, 1, true, 'a' from generate_series(1, 600) i; insert into m values (-1, 7, 9, false, 'z'), (-2, 8, 1, true, 'a'); create index on m (k); analyze m; set enable_seqscan = off
update m set s = s where g < 5 and k > 4 and 14 / (k - 7) > 1
select id, s from m where g = 1 and k > 4 and 14 / (k - 7) > 1 for update
delete from m where g = 1 and k > 4 and 14 / (k - 7) > 1 returning id
begin isolation level repeatable read; update m set s = 'b' where g < 5 and k > 4 and 14 / (k - 7) > 1; delete from m where g < 5 and k > 4 and 14 / (k - 7) > 1; commit

-- case: overlays-beside-dropped-columns
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# bool', '#', g::text), ', ' order by g) || ')' from generate_series(1, 990) g); end $$
insert into t (id) values (1), (2)
K: set kluster.small_table_rows = 0
begin
do $$ begin execute (select 'alter table t ' || string_agg(replace('drop c#', '#', g::text), ', ' order by g) || '' from generate_series(1, 20) g); end $$
do $$ begin execute (select 'alter table t ' || string_agg(replace('add d# text default ''x''', '#', g::text), ', ' order by g) || '' from generate_series(1, 9) g); end $$
commit
B: select id, md5(t::text) from t order by id

-- case: widened-beside-dropped-columns
do $$ begin execute (select 'create table t (id int primary key, ' || string_agg(replace('c# varchar(1000), d# varchar(100)', '#', g::text), ', ' order by g) || ')' from generate_series(1, 11) g); end $$
insert into t (id) values (1), (2)
do $$ begin execute (select 'alter table t ' || string_agg(replace('drop c#, alter d# type varchar(1000)', '#', g::text), ', ' order by g) || '' from generate_series(1, 11) g); end $$
B: select id, md5(t::text) from t order by id

-- case: guard-in-outer-join
create table m (id int primary key, k int, g int, s text); insert into m select i, i, 1, 'a' from generate_series(8, 900) i; insert into m values (7, 7, 9, 'z'); create index on m (k); analyze m
create table o (id int primary key, k int); insert into o values (1, 7), (2, 8); analyze o
K: alter table m set (shard = all)
select o.id, m.s from o left join m on m.k = o.k and m.g < 5 and 14 / (m.k - 7) > 1
select o.id, m.s from o left join m on m.k between 5 and 9 and m.g < 5 and 14 / (m.k - 7) > 1
select id from o where not exists (select from m where m.k = o.k and m.g < 5 and 14 / (m.k - 7) > 1)
select id from o where exists (select from m where m.k = o.k and m.g < 5 and 14 / (m.k - 7) > 1)
