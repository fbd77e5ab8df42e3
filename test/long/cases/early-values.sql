-- case: subquery-sum-divides-by-zero
K: set kluster.default_shard = 1
create table ord(id int primary key, total int); create table line(ord int, pos int, qty int, primary key (ord, pos)); insert into ord select g, 100 from generate_series(1, 500) g; insert into line select g, p, case g when 7 then 0 when 8 then 2000000000 else 5 end from generate_series(1, 500) g, generate_series(1, 2) p
analyze ord, line
select id from ord o where total / (select sum(qty) from line l where l.ord = o.id) > 50 order by 1
select id from ord o where (select sum(qty) from line l where l.ord = o.id)::int > 50 order by 1

-- case: failed-value-changes-type
create table def(id int primary key, name text, day date, n int); insert into def values (1, 'a', '2024-01-01', 1), (2, 'b', '2024-01-02', 2); create table t(id int primary key, name text, day date, n int); insert into t select g, 'äö' || g % 2, '2024-03-01', g % 2 from generate_series(1, 300) g
analyze t
select count(*) from t where length(coalesce(name, (select name from def))) = 3
select count(*) from t where coalesce(day, (select day from def)) = '2024-03-01'
select coalesce(name, (select name from def)), count(*) from t group by 1 order by 1
select coalesce(n, (select n from def)), count(*) from t group by 1 order by 1 limit 5
insert into t values (0, null, null, null)
select id from t order by coalesce(name, (select name from def)), id limit 2
select count(coalesce(n, (select n from def))) from t
select count(*) from t where coalesce(n, (select n from def)) is null

-- case: unneeded-with-query-has-effects
create sequence s; create table t(id int primary key, batch bigint)
with n as (select nextval('s') v) delete from t where batch < (select v from n)
with n as (select nextval('s') v) select id from t where batch = (select v from n)
select nextval('s')

-- case: read-ahead-loses-settings
create table t(id int primary key, n int); insert into t values (1, 1), (2, 2), (3, 3)
begin; declare c no scroll cursor for select set_config('app.last', g::text, true), (select n from t where id = g) from generate_series(1, 3) g
fetch 1 from c
savepoint a; update t set n = 0; release a
fetch all from c
select current_setting('app.last')
commit

-- case: volatile-cursor-after-unrelated-change
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0); create table log(n int)
create function total() returns bigint language plpgsql as $$ begin return (select sum(n) from s); end $$
begin; insert into log values (1)
declare c no scroll cursor for select g, total(), (select n from s where id = g) from generate_series(1, 3) g
fetch 1 from c
update s set n = n + 100
fetch all from c
commit

-- case: volatile-cursor-sees-later-commits
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0)
create function caption(i int) returns text language plpgsql as $$ begin return 'no ' || i; end $$
K: set kluster.consistent_reads = on
begin; declare c no scroll cursor for select caption(g), (select n from s where id = g) from generate_series(1, 3) g
fetch 1 from c
update s set n = 9 where id = 1
B: update s set n = 77 where id = 3 -- at once
fetch all from c
commit

-- case: cursor-goes-back-in-view
create table t(id int primary key, n int); insert into t values (1, 1), (2, 2), (3, 3); create view v with (security_barrier) as select * from t where n > 0
begin; declare c cursor for select id + 1 from v
fetch 2 from c
fetch prior from c
rollback

-- case: other-builtins-read-tables
create table alias(id int primary key, t tsquery, s tsquery)
begin; insert into alias values (1, 'a', 'b')
declare c no scroll cursor for select ts_rewrite('a'::tsquery, 'select t, s from alias where id <= ' || g)::text from generate_series(1, 3) g
fetch 1 from c
update alias set s = 'z'
fetch all from c
commit

-- case: union-fallback-before-one-unit
create table p(day int primary key, v int) partition by range (day); create table p1 partition of p for values from (0) to (500); create table p2 partition of p for values from (500) to (1000); insert into p select g, g from generate_series(0, 999) g
analyze p
select max(v) from p where day < 100 union all select -1 limit 1
select count(*) from p where day < 100 union all select count(*) from p -- ordered
select a.v from p a join p b using (day) where a.day < 100 and b.day < 100 and b.v = 7 union all select -1 limit 1

-- case: record-argument-with-fewer-columns
create type pair as (a int, b bigint); create table t (id int primary key, p pair); insert into t select g, row(g, g)::pair from generate_series(1, 2000) g; create index on t (p)
analyze t
select id from t where p = row(7)
select id from t where p = row(7, 7::bigint)
