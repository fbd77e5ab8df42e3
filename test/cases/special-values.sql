-- case: floats
create table m (id serial primary key, f float8, r real, g float8)
insert into m (f, r, g) select f, case when abs(f) < 1e30 or abs(f) >= 'Infinity' then f end, g from unnest('{NaN,Infinity,-Infinity,1.7976931348623157e308,-1.7976931348623157e308,1.7976931348623155e308,1.5,NULL}'::float8[]) f, unnest('{NaN,Infinity,-Infinity,1.7976931348623157e308,-1.7976931348623157e308,0}'::float8[]) g
select * from m order by f, g desc
select id from m order by f desc, id limit 9 offset 8
select min(f), max(f), max(r), count(distinct f) from m where id > 6
select id from m where f > 1.7976931348623157e308 order by id
select id from m where f < 'Infinity' and f > '-Infinity' order by id
select id from m where f in ('NaN', '-Infinity') and r > 1 order by id
select id from m where f < g or r >= g order by coalesce(f, g), id
create index on m (f); set enable_seqscan = off; set enable_sort = off
select * from m order by f, g desc
select id from m order by f desc, id limit 9 offset 8
select min(f), max(f), max(r), count(distinct f) from m where id > 6
select id from m where f > 1.7976931348623157e308 order by id
select id from m where f < 'Infinity' and f > '-Infinity' order by id
select id from m where f in ('NaN', '-Infinity') and r > 1 order by id

-- case: numerics
create table m (id serial primary key, k int, a numeric(12,2), b numeric(38,4), c numeric(20))
insert into m (k, a, b, c) values (1, 'NaN', 'NaN', 'NaN'), (1, 1.5, 1e30, 2), (2, 9999999999.99, 'NaN', 1), (2, -3, -3, null), (3, 'NaN', null, null), (4, null, 0, 'NaN'), (5, 0, 978097078031415e12, 0)
select k, sum(a), avg(a), sum(b), avg(c), min(a), max(b), sum(a * (1 - a)), sum(a * c), sum(a * a * a), sum(a) filter (where id > 1), sum(distinct a) from m group by k order by k
select k from m group by k having sum(a) = 'NaN' or sum(b) > 1e60 order by k
select a * 0, coalesce(a, b) is null, count(*) from m group by 1, 2 order by 1, 2
select id, a, b, c from m where a = b or a > c order by a desc, id
select id from m where a < b or a > 1e40 and a <> 'NaN' order by id
select id from m where a in ('NaN', 0) and b < 'Infinity' order by id
select id from m where -a > 0 and round(a) + id >= greatest(a, b) order by id
select count(*) from m where a::int > 0 and k = 1
set plan_cache_mode = force_generic_plan; prepare p (numeric) as select id from m where a >= $1 and b <= $1 order by id
execute p('NaN')
K: alter table m set (distribute_by = id, partitions = 2)
select k, sum(a), avg(a), sum(b), avg(c), min(a), max(b), sum(a * (1 - a)), sum(a * c), sum(a * a * a), sum(a) filter (where id > 1), sum(distinct a) from m group by k order by k
select k from m group by k having sum(a) = 'NaN' or sum(b) > 1e60 order by k
select a * 0, coalesce(a, b) is null, count(*) from m group by 1, 2 order by 1, 2

-- case: dates-and-timestamps
create table m (id serial primary key, d date, t timestamp(3), z timestamptz(0), n int)
insert into m (d, t, z, n) values ('infinity', 'infinity', 'infinity', 1), ('-infinity', '-infinity', '-infinity', null), ('9999-12-31', '9999-12-31 23:59:59.999', '9999-12-31 23:59:59Z', 1), ('0001-01-01', '0001-01-01', null, -1)
B: select * from m order by d, t
select min(d), max(d), max(t), min(z) from m
select id from m where d = t or t = 'infinity'::timestamp order by id
select id from m where d > '20000-01-01' or d < '0100-01-01 BC' order by id
select d + n, d - 1 + 2, d + interval '1 hour', extract(year from d), extract(month from d), t::date, date_trunc('month', d::timestamp), count(*) from m group by 1, 2, 3, 4, 5, 6, 7 order by 2
select count(*) from m where d - date '2000-01-01' > 0
select count(*) from m where d - date '2000-01-01' > 0 and id > 2

-- case: sums-in-updates
create table m (id serial primary key, k int, a numeric(12,2), b numeric(38,4), c numeric(20))
insert into m (k, a, b, c) values (1, 'NaN', 'NaN', 'NaN'), (1, 1.5, 1e30, 2), (2, 9999999999.99, 'NaN', 1), (2, -3, -3, null), (3, 'NaN', null, null), (4, null, 0, 'NaN'), (5, 0, 978097078031415e12, 0)
update m set a = a + 0.01
update m set a = a - 0.005 where id <> 3
update m set c = c - a where id < 3
update m set a = a - 'NaN' where id in (4, 6)
update m set a = a + 'Infinity' where id = 1
update m set a = a - 978097078031415e12 where id = 2
update m set a = 1e80 - a where id = 2
update m set b = a * 2 where id > 2
update m set b = a, c = 'NaN' where id = 1
select * from m order by id

-- case: in-keys
create table p (d date, a numeric(5,1), f float8, t timestamp(0), n int, primary key (d, a, f, t), unique (d, a))
insert into p values ('infinity', 'NaN', 'NaN', '-infinity'), ('9999-12-31', 9999.9, 'Infinity', 'infinity')
insert into p values ('infinity', 'NaN', 1, now())
insert into p values ('infinity', 'NaN', 1, now()) on conflict (d, a) do update set n = 1
create table c (d date, a numeric(5,1), foreign key (d, a) references p (d, a) on update cascade)
create table wider (d date, a numeric(40,1)); insert into wider values ('infinity', 'NaN'); alter table wider add foreign key (d, a) references p (d, a) on update cascade
insert into c values ('infinity', 'NaN')
insert into c values ('9999-12-31', 'NaN')
begin; update p set d = '-infinity' where a = 'NaN'
B: update p set n = n + 1 returning *
commit
select * from c natural join wider natural join p
delete from p

-- case: new-types-and-defaults
create table m (id serial primary key, k int, a numeric(12,2), b numeric(38,4), c numeric(20))
insert into m (k, a, b, c) values (1, 'NaN', 'NaN', 'NaN'), (1, 1.5, 1e30, 2), (2, 9999999999.99, 'NaN', 1), (2, -3, -3, null), (3, 'NaN', null, null), (4, null, 0, 'NaN'), (5, 0, 978097078031415e12, 0)
alter table m add d date default 'infinity', add e numeric(4) not null default 'NaN', add f real default '-Infinity'
alter table m alter a type numeric(14,2)
alter table m alter c type numeric(40)
alter table m alter b type text, alter d type timestamp(2), alter e type float8
B: select * from m order by id

-- case: columns-without-room
K: set kluster.special_values = off
create table old (d date primary key, t timestamp(3) unique, a numeric(3) unique, f float8)
K: reset kluster.special_values
insert into old values ('9999-12-31', '9999-12-31 23:59:59.999', 999, 'NaN'), ('0001-01-01', '0001-01-01', 0, 0)
create table m (id serial primary key, d date, t timestamp(3), z timestamptz(0), n int)
insert into m (d, t, z, n) values ('infinity', 'infinity', 'infinity', 1), ('-infinity', '-infinity', '-infinity', null), ('9999-12-31', '9999-12-31 23:59:59.999', '9999-12-31 23:59:59Z', 1), ('0001-01-01', '0001-01-01', null, -1)
select count(*) from old where d = 'infinity'
select count(*) from old where t = 'infinity'::timestamp(3)
select count(*) from old where a = 'NaN'
select count(*) from old where d in ('infinity', '-infinity') or t in ('infinity')
select id from m join old using (d) union all select id from m join old using (t) order by 1
create table c (d date references old, t timestamp(3) references old (t), a numeric(3) references old (a)); insert into c select d, t, a from old
insert into c (d) values ('infinity')
insert into c (t) values ('infinity')
insert into c (a) values ('NaN')
alter table old alter d type date using coalesce(d), alter a type numeric(3) using coalesce(a)
B: insert into old (d, a) values ('infinity', 'NaN'); insert into c (d, a) values ('infinity', 'NaN')
select * from old order by d
