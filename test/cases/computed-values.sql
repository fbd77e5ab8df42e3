-- case: indexed-time-compared-at-another-precision
create table alarm(id int primary key, coarse timestamp(0), fine timestamp, day date); create index on alarm (coarse); create index on alarm (day); insert into alarm values (1, null, null, null), (2, '2023-05-05 00:00:00', null, '2023-05-05'), (3, '2023-05-05 00:00:01', null, '2023-05-06')
create function ring(t timestamp) returns text language plpgsql as $$ begin update alarm set fine = t where id = 1; return concat_ws('|', (select fine from alarm where id = 1), (select min(coalesce(coarse, t)) from alarm where id = 1), (select count(*) from alarm where coarse = t), (select count(*) from alarm where coarse >= t), (select count(*) from alarm where coarse in (t, t + interval '1 s')), (select count(*) from alarm where day = t), (select count(*) from alarm where day < t)); end $$
select ring(timestamp '2023-05-05' + greatest(g - 7, 0) * interval '0.200001 s') from generate_series(1, 13) g order by g
select id from alarm where coarse = '2023-05-05 00:00:00.4'
select id from alarm where day = timestamp '2023-05-05 00:00:00.000001'
select a.id from alarm a join alarm b on a.coarse = b.fine order by 1

-- case: having-divides-by-zero-sum
create table advert(id int primary key, campaign int, spent int, clicks int)
insert into advert select g, g % 3, 10, case when g % 3 = 0 then 0 else 5 end from generate_series(1, 3000) g
analyze advert
select campaign from advert group by campaign having sum(spent) / sum(clicks) > 100 order by 1
select campaign from advert group by campaign having sum(spent) / count(nullif(clicks, 0)) > 100 order by 1
select campaign from advert group by campaign having count(*) % sum(clicks) < 5000 order by 1
select campaign from advert group by campaign having sum(spent) / nullif(sum(clicks), 0) > 1 order by 1
update advert set spent = 2000000000
select campaign from advert group by campaign having sum(spent)::int > 0 order by 1
select campaign from advert group by campaign having sum(spent) * sum(spent) > 0 order by 1

-- case: values-computed-for-rows-that-do-not-exist
create table rate(id int primary key, pct int); create table loan(id int primary key, pct int, rate int); insert into rate values (1, 5), (2, 0); insert into loan values (1, 30, 1)
update loan set pct = (select pct from rate) where id = 99
update loan set pct = (select sum(pct) / min(pct) from rate) where pct is null
select id from loan where coalesce(pct, (select pct from rate)) = 30
select id from loan where case when pct is not null then true else pct > (select 100 / pct from rate where id = 2) end
select r.id, (select count(*) from loan l where l.rate = r.id and l.pct > 100 / r.pct) from rate r order by 1
update loan set pct = current_setting('app.unset')::int where id = 99

-- case: update-of-no-row-runs-its-subquery
create table tally(id int primary key, n int); create table bill(id int primary key, no bigint); create sequence bill_no; insert into tally values (1, 0); insert into bill values (1, 5)
create function next_no() returns int language sql as 'update tally set n = n + 1 returning n'
update bill set no = (select next_no()) where id = 1 and no is null
update bill set no = coalesce(no, (select nextval('bill_no'))) where id = 1
update bill set no = (select nextval('bill_no')) where id = 1 and no is null
select n, nextval('bill_no') from tally

-- case: pushed-open-ended-dates
set timezone = 'UTC'
create table lease(id int primary key, ends date, at timestamp); insert into lease values (1, null, 'infinity'), (2, '9999-12-31', '-infinity'), (3, '0001-01-01', '0001-01-01'), (4, '2024-02-29', '1969-12-31 23:59:59.5'), (5, '2021-01-03', null)
select id from lease where coalesce(ends, 'infinity') > date '9999-12-31' + 1 order by 1
select id from lease where coalesce(ends, date '10000-01-01') < 'infinity' order by 1
select id from lease where coalesce(ends, 'infinity') in ('infinity', '2024-02-29') order by 1
select id from lease where coalesce(ends, '-infinity') <= at::date order by 1
select id from lease where greatest(ends, at) + interval '1 day' > '9999-12-31 12:00' order by 1
select min(at::date)::text, max(ends + 1)::text, min(at - interval '1 day')::text, max(extract(epoch from at))::text, min(date_trunc('week', ends))::text from lease
select y::text, n from (select extract(isoyear from at) y, count(*) n from lease group by 1) x order by x.y

-- case: domain-array-with-later-check
create domain grade as int; create type mark as (g grade); create table pupil(id int primary key, gs grade[], m mark); insert into pupil values (1, '{1,9}', row(9))
alter domain grade add constraint low check (value < 7) not valid
select gs::text from pupil
select m::text from pupil
update pupil set gs = '{1}', m = row(1) where id = 1 returning id

-- case: stored-values-depend-on-reader-settings
create table t(id int primary key, tags text[], x xml); insert into t values (1, array['a', null], 'a <b/> c')
set array_nulls = off; set xmloption = document
select x::text from t
update t set x = null
update t set tags = tags || 'z'::text
reset all; select tags from t

-- case: union-constant-is-sort-position
create table post(id int primary key, score int); create table photo(id int primary key, score int); insert into post select g, (g * 37) % 1009 from generate_series(1, 1000) g; insert into photo select g, (g * 41) % 1009 from generate_series(1, 1000) g
analyze post, photo
select 1 as kind, id, score from post union all select 2, id, score from photo order by kind, score limit 5
select id, score, 1 as kind from post union all select id, score, 2 from photo order by kind desc, score limit 5
select id, true as pinned, score from post union all select id, false, score from photo order by pinned desc, score limit 5
select id, 10 as prio from post union all select id, 20 from photo order by prio, id limit 3

-- case: union-parameter-is-sort-position
create table post(id int primary key, score int); create table photo(id int primary key, score int); insert into post select g, (g * 37) % 1009 from generate_series(1, 1000) g; insert into photo select g, (g * 41) % 1009 from generate_series(1, 1000) g
analyze post, photo
set plan_cache_mode = force_generic_plan
prepare q(int, int) as select $1 as kind, id, score from post union all select $2, id, score from photo order by kind, score limit 4
execute q(1, 2) -- ordered
execute q(7, 0) -- ordered

-- case: rollup-by-constant-of-subquery
create table t(id int primary key, k int, v int); create index on t (k); insert into t select g, g % 100, (g * 37) % 1009 from generate_series(1, 1000) g
analyze t
set enable_hashagg = off
select count(*), sum(n) from (select tag, k, sum(id) n from (select 1 as tag, k, id from t) x group by rollup (tag, k)) y
select yr, k, count(*) from (select 2024 as yr, k from t where k < 30) x group by rollup (yr, k) order by 1, 2

-- case: constant-of-outer-join-as-sort-key
create table t(id int primary key, k int, v int); create index on t (k); insert into t select g, g % 100, (g * 37) % 1009 from generate_series(1, 1000) g
analyze t
select x.id, x.v, x.hit from (select) one left join (select 1 as hit, id, v from t) x on true where x.id > 0 order by x.hit, x.v limit 4

-- case: union-all-fallback-comes-first
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
select n from s where id = 1 union all select -1 limit 1
select (select n from s where id = g union all select -1 limit 1) from generate_series(1, 5) g order by g
select n from s where id = 2 union all select -1 -- ordered

-- case: offset-skips-volatile-columns
create table t(id int primary key, k int, v int); create index on t (k); insert into t select g, g % 100, (g * 37) % 1009 from generate_series(1, 1000) g
analyze t
create sequence q
select id, nextval('q') from t order by id limit 2 offset 3

-- case: conflicting-collations-compare
create table w(id int primary key, a varchar(9) collate "C", b varchar(9) collate "POSIX"); insert into w values (1, 'x', 'x'), (2, 'x', 'y')
select id from w where a = b
delete from w where a <> b
select count(*) from w

-- case: null-parameter-makes-update-double
create table acct(id int primary key, n bigint, d numeric(30,10)); insert into acct values (1, 9007199254740993, 12345678901.0123456789)
set plan_cache_mode = force_generic_plan
prepare u(bigint) as update acct set n = coalesce(n + $1, n) where id = 1
execute u(null)
prepare w(int) as update acct set d = coalesce(d * $1, d) where id = 1
execute w(null)
select n::text, d::text from acct

-- case: null-parameter-hides-overflow
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
select id from s where coalesce(n + (select null::int), n) + 1 = 6
select id from s where coalesce(n - (select null::int), n) * 2000000000 > 0 order by 1
update s set n = coalesce(n * (select null::int), n) + 1
select * from s order by 1

-- case: null-parameter-in-date-sum
create table due(id int primary key, day date, grace int); insert into due select g, date '2024-01-01' + g, 3 from generate_series(1, 300) g
analyze due
select max(day + coalesce(grace + (select null::int), grace))::text from due
select count(*) from due where day + coalesce(grace * (select null::int), 0) < '2024-02-01'

-- case: outer-numeric-compared-as-text
K: set kluster.default_shard = 1
create table bid(id int primary key, amount numeric); create table lot(id int primary key, price numeric(22,2)); insert into bid values (1, 'NaN'), (2, 10.000000000000000000001), (3, 'Infinity'), (4, 9007199254740993), (5, 3); insert into lot values (1, 10), (2, 10), (3, 10), (4, 9007199254740992), (5, 10)
select id from bid b where id < 0 or exists (select from lot l where l.id = b.id and l.price < b.amount) order by 1
select id from bid b where (select count(*) from lot l where l.id = b.id and l.price = b.amount) = 1 order by 1

-- case: outer-bpchar-keeps-blanks
K: set kluster.default_shard = 1
create table raw(id int primary key, code bpchar); create table land(code char(4) primary key, n int); insert into raw values (1, 'de  '), (2, 'fr'); insert into land values ('de', 1), ('fr', 1)
select id from raw r where (select n from land l where l.code = r.code) = 1 order by 1

-- case: null-in-one-part-of-union
create table price(item int, pos int, p numeric(20,2), primary key (item, pos)); insert into price select g % 100, g, 1.25 from generate_series(1, 1000) g; insert into price values (3, 0, 12345678901234567.89)
analyze price
select i, (select sum(p * q) from price where item = i)::text from (values (1, 2), (2, null), (3, 1)) o(i, q) order by 1

-- case: null-in-union-of-bigints
create table tick(k int, pos int, ns bigint, primary key (k, pos)); insert into tick select g % 100, g, 1700000000000000001 + g from generate_series(1, 1000) g
analyze tick
select i, (select max(ns - since) from tick where k = i)::text from (values (1, 0::bigint), (2, null), (3, 7)) o(i, since) order by 1

-- case: volatile-limit-in-lookup
create table t(id int primary key, k int, v int); create index on t (k); insert into t select g, g % 100, (g * 37) % 1009 from generate_series(1, 1000) g
analyze t
create sequence q
select g, cardinality(array(select id from t where k = g limit nextval('q'))) from generate_series(1, 5) g

-- case: constant-key-over-merged-partitions
create table d(k int, id int, v int, primary key (k, id)); insert into d select g % 20, g, (g * 37) % 1009 from generate_series(1, 1000) g
K: alter table d set (distribute_by = k, partitions = 4)
analyze d
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
delete from d where id in (select id from (select 1 as prio, id, v from d union all select 2, id, n from s) x order by prio, v limit 3) returning id

-- case: xml-declaration-is-lost
create table t (id int primary key, x xml); insert into t values (1, '<?xml version="1.0" encoding="UTF-8"?><a/>')
select x::text, length(x::text) from t

-- case: tsquery-changes-its-tree
create table t (id int primary key, q tsquery unique)
insert into t values (1, 'a & (b & c)')
select id from t where q = 'a & (b & c)'
insert into t values (2, 'a & (b & c)')
select count(*) from t

-- case: failed-value-in-partitions-and-snapshots
create table s (n int); create table d (id int primary key, n int); insert into s values (1), (0); insert into d select g, nullif(g, 9) from generate_series(1, 9) g
K: alter table d set (distribute_by = id, partitions = 2)
update d set n = coalesce(n, (select n from s)) where id < 9
update d set n = coalesce(n, (select n from s))
do $$ begin execute 'explain analyze select from d where id < 9 and coalesce(n, (select max(1 / n) from s)) > 0'; end $$
begin isolation level repeatable read; update d set n = (select n from s) where n > 99; select count(*) from d where id < 9 and coalesce(n, (select 1 / n from s where n = 0)) > 2
update d set n = (select n from s) where n = 1
rollback

-- case: extreme-between-finer-times
create table t (id int primary key, c time(0), at timestamp(0), day date, n numeric(4,1)); create index on t (c); create index on t (at); create index on t (day); create index on t (n); insert into t select g, time '00:00' + g * interval '1 s', timestamp '2024-01-01' + g * interval '1 s', date '2024-01-01' + g, g from generate_series(0, 3) g
select min(c), max(c) from t where c between '00:00:00.4' and '00:00:02.6'
select min(at), max(at) from t where at between '2024-01-01 00:00:00.4' and '2024-01-01 00:00:02.6'
select min(day), max(day) from t where day between timestamp '2024-01-01 01:00' and timestamp '2024-01-03 23:59:59.7'
select min(n), max(n) from t where n between 0.04 and 2.96

-- case: extremes-of-groups-beside-nulls
create table t(id int primary key, g int, s int, p text); create index on t (g, s); insert into t select i, i % 3, nullif(i % 11, 3), repeat('x', 200) from generate_series(1, 1500) i; analyze t
select g, min(s) from t where s < 4 or s is null group by g
select g, min(s), max(s) from t where s is distinct from 0 group by g
select g from t where s is distinct from 0 group by g having min(s) = 1
