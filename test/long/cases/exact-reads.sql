-- case: case-of-null-numerics-is-double
create table acct(id int primary key, vip bool, d numeric(30,10)); insert into acct values (1, true, 12345678901.0123456789), (2, false, 0.1)
prepare q(numeric) as select sum(coalesce(d * case when vip then $1 end, d))::text from acct
execute q(null)
prepare u(numeric, numeric) as update acct set d = coalesce(d + case when vip then $1 else $2 end, d)
execute u(null, null)
select id, d::text from acct order by 1

-- case: postponed-error-loses-fields
create table t(id int primary key, v int); insert into t values (1, null)
create function need(c text) returns int stable language plpgsql as $$ begin raise exception 'missing' using column = c, table = 'config', constraint = c; end $$
create function try(c text) returns text language plpgsql as $$ declare a text; b text; d text; begin perform sum(coalesce(v, need(c))) from t; return 'ok'; exception when others then get stacked diagnostics a = column_name, b = table_name, d = constraint_name; return concat_ws('/', a, b, d); end $$
select try('one')
select try('two')

-- case: failed-value-beside-long-key
K: set kluster.default_shard = 1
create table usr(name text primary key); create table doc(id int primary key, owner text references usr); insert into usr values ('a'), ('b'); insert into doc values (1, 'a'), (2, null)
select id from doc where owner = (select name from usr)
select id from doc where id = 2 and owner > (select name from usr)
select id from doc where owner <> all ((select array[name] from usr)::text[])
select id from doc where case when id > 5 then owner >= (select name from usr) else true end order by 1
delete from doc where owner is distinct from (select name from usr)
select count(*) from doc

-- case: sort-carries-array-of-condition
K: set kluster.default_shard = 1
create table seg(id int primary key, rank int, members int[]); insert into seg select g, g % 7, case when g = 3 then array(select generate_series(100000, 600000)) else array[g] end from generate_series(1, 300) g
analyze seg
select id from seg where members is not null order by rank, id limit 3
select rank, count(members), count(distinct id) from seg group by rank order by 1
select id from seg order by members is null, rank, id limit 3

-- case: more-tables-than-mysql-joins
K: set kluster.default_shard = 1
create table ent(id int primary key); create table val(ent int, attr int, v int, primary key (ent, attr)); insert into ent select generate_series(1, 20); insert into val select e, a, e + a from generate_series(1, 20) e, generate_series(1, 64) a
analyze ent, val
create function pivot(n int) returns bigint language plpgsql as $$ declare r bigint; begin execute (select 'select sum(cardinality(array[' || string_agg(format('v%s.v', g), ',') || '])) from ent e ' || string_agg(format('left join val v%1$s on v%1$s.ent = e.id and v%1$s.attr = %1$s', g), ' ') from generate_series(1, n) g) into r; return r; end $$
select pivot(64)

-- case: finer-time-and-extremes-of-flags
create table ev(dev int, at timestamp(0), ok bool, primary key (dev, at)); insert into ev select d, timestamp '2024-01-01' + s * interval '1 second', s <> 100 from generate_series(1, 6) d, generate_series(1, 400) s; create index on ev (at, ok)
K: alter table ev set (distribute_by = dev, partitions = 2)
analyze ev
select dev, min(at)::text from ev where at > '2024-01-01 00:01:39.6' group by dev order by 1
select max(at)::text, bool_or(true) from ev where at < '2024-01-01 00:01:40.4'
select bool_and(ok) from ev where at between '2024-01-01 00:01:40.4' and '2024-01-01 00:01:40.4'
select min(at)::text from ev where (at, dev) > ('2024-01-01 00:01:39.6', 9)

-- case: builtin-runs-check-of-domain
create function is_zip(s text) returns bool immutable language plpgsql as $$ begin return (select s::int > 0); end $$
create domain zip as text check (is_zip(value)); create type filter as (z zip); create table t(id int primary key, z text); insert into t values (1, '1'), (2, '2')
create function run(j jsonb) returns text language plpgsql as $$ declare r text; begin select max(coalesce(z, (jsonb_populate_record(null::filter, j)).z::text)) into r from t; return r || (select count(*) from t); end $$
select run('{"z": "none"}')
select run('{"z": "5"}')

-- case: code-in-union-is-caught-without-rollback
create role clerk; grant clerk to current_user
create table t(id int primary key, v int); insert into t values (1, 1), (2, 2); grant select on t to clerk; create table private(n int)
create function fallback() returns int stable security definer language plpgsql as $$ begin return current_setting('app.fallback')::int; end $$
set role clerk
begin
select id from t where coalesce(v, (select fallback() union all select 0 limit 1)) = 1
select current_user = 'clerk'
select count(*) from private
rollback
reset role

-- case: locking-lookup-finds-own-insert
create table t(id int primary key, k int, v int); create index on t (k); insert into t select g, g % 100, (g * 37) % 1009 from generate_series(1, 1000) g
analyze t
create function add_next(i int) returns int language sql as 'insert into t values (i + 1, 0, 0) on conflict do nothing; select i'
select y.id, add_next(y.id) from (values (1000), (1001), (1002)) x(i), lateral (select id from t where id = x.i for update) y
select count(*) from t

-- case: unneeded-role-check-fails
create table page(id int primary key, open bool); insert into page values (1, true)
select id from page where case when open then true else pg_has_role('no_such_role', 'member') end
update page set open = has_table_privilege('no_such_table', 'select') where id = 99

-- case: early-filter-sees-hidden-sort-column
K: set kluster.default_shard = 1; set kluster.small_table_rows = 0
create table cust(id int primary key, credit int); insert into cust select g, g % 7 from generate_series(1, 1500) g
K: set kluster.default_shard = 2
create table ord(id int primary key, cust int, shipped date); insert into ord select g, g * 3, case when g % 2 = 0 then date '2024-01-01' + g end from generate_series(1, 20) g
analyze cust, ord
select id from (select id, cust from ord order by shipped, id limit 18) s where s is not null and (select credit from cust c where c.id = s.cust) > 0 order by 1
with s as materialized (select id, cust from ord order by shipped) select id from s where s is not null and (select credit from cust c where c.id = s.cust) > 0 order by 1
select id from (select id, cust from ord order by shipped, id limit 18) s where s <> row(2, 6) and (select credit from cust c where c.id = s.cust) > 0 order by 1

-- case: groups-of-keys-by-loose-index-scan
K: set kluster.small_table_rows = 0
create table visit(id int primary key, site int, usr int, score int); create index on visit (site, usr, score desc); insert into visit select g, g % 5, nullif(g % 7, 0), nullif(g % 11, 3) from generate_series(1, 2800) g; insert into visit values (0, 6, null, null)
analyze visit
select k, (select count(distinct usr) from visit where site = k), (select sum(distinct usr) from visit where site = k) from generate_series(0, 7) k order by 1
select k, s.* from generate_series(3, 7) k, lateral (select usr, min(score), max(score) from visit where site = k group by usr) s order by 1, 2
select k, s.* from generate_series(3, 7) k, lateral (select usr, min(score), max(score) from visit where site = k and (score < 4 or score is null) group by usr) s order by 1, 2
select k, array(select distinct usr from visit where site = k order by usr desc) from generate_series(3, 7) k order by 1

-- case: long-order-after-computed-key
create table page(url text primary key, id int, score numeric(5,2)); insert into page select repeat('u', 900) || lpad(g::text, 3, '0'), g, case g % 3 when 0 then 0 when 1 then null else 1 end from generate_series(1, 300) g
analyze page
select id from page order by coalesce(score, 0), url limit 8
select id from page order by case when id % 2 = 0 then 1 else score end desc nulls last, url desc limit 8 offset 3
select id from page order by greatest(score, 1), url limit 8
select k, array(select id from page where id % 3 = k order by url desc limit 3) from generate_series(0, 2) k order by 1

-- case: value-that-its-text-would-round
create extension seg; create table m(id int primary key, s seg); insert into m values (1, '1.5 .. 2.5')
K: do $$ begin insert into m values (2, '1234567 .. 1234569'); assert false; exception when feature_not_supported then end $$
select id, s::text from m

-- case: recursion-with-one-scan-has-one-snapshot
create table t (id int primary key, parent int, v int); insert into t select g, g - 1, 0 from generate_series(1, 2000) g
analyze t
set enable_nestloop = off; set enable_mergejoin = off
B: select pg_advisory_lock(5902)
with recursive r(id, v) as (select 0, 0 union all select t.id, t.v from r join t on t.parent = r.id where r.id < 5) select id, v, pg_advisory_xact_lock(5900 + id)::text from r
B: update t set v = 1 where id < 10 -- at once
B: select pg_advisory_unlock(5902)
select 1

-- case: scan-below-correlated-aggregate-has-one-snapshot
create table t (id int primary key, f float8); insert into t values (1, 1), (2, 2)
B: select pg_advisory_lock(5912)
select g, pg_advisory_xact_lock(5910 + g)::text, (select sum(f * g) from t) from generate_series(1, 3) g
B: update t set f = f * 100 -- at once
B: select pg_advisory_unlock(5912)
select 1

-- case: xmin-against-id-from-subquery
create table t (id int primary key)
begin; insert into t values (1)
K: do $r$ begin execute $q$select count(*) from t where xmin = (select pg_current_xact_id()::xid)$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
commit

-- case: range-written-in-far-zone-with-summer-time
create table t (id int primary key, r tstzrange, a timestamptz[])
set timezone = 'AAA-20BBB'
insert into t values (1, tstzrange('2020-01-01 00:00+00', null), array['2020-01-01 00:00+00'::timestamptz])
set timezone = 'UTC'
select id, r::text, a::text from t
