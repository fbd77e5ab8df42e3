-- case: cursor-at-end-goes-back-after-change
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
begin; update s set n = n + 10
declare c scroll cursor for select g, (select n from s where id = g) from generate_series(1, 4) g
fetch all from c
update s set n = n + 100
fetch backward all from c
commit

-- case: cursor-goes-back-in-distributed-table
create table d(k int, id int, v int, primary key (k, id)); insert into d select g % 20, g, (g * 37) % 1009 from generate_series(1, 1000) g
K: alter table d set (distribute_by = k, partitions = 4)
analyze d
begin; declare c cursor for select k, id from d order by k, id
fetch 3 from c
fetch prior from c
commit

-- case: builtin-function-reads-tables
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
begin; update s set n = n + 10
declare c no scroll cursor for select query_to_xml('select n from s where id = ' || g, true, true, '')::text from generate_series(1, 3) g
fetch 1 from c
update s set n = 0
fetch all from c
commit

-- case: write-starts-scan-of-dead-branch
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
create table result(id int, n bigint)
insert into result select g, case when g > 5 then (select sum(10 / n) from s) else 0 end from generate_series(3, 4) g
select * from result order by 1

-- case: guard-order-lost-below-aggregate
create table m(id int primary key, a int, b int); insert into m values (1, 5, 5), (2, 7, 5)
select id from m where 10 / (a - b) > 1 and a - b <> 0
select count(*) from m where 10 / (a - b) > 1 and a - b <> 0
select id from m where 10 / (a - b) > 1 and a - b <> 0 order by id limit 5

-- case: guard-order-lost-in-having
create table m(id int primary key, a numeric(8,2), b numeric(8,2)); insert into m select g, 5, 0 from generate_series(1, 500) g
analyze m
select sum(a) from m having sum(a) / sum(b) > 1 and sum(b) <> 0
select id % 2 from m group by 1 having avg(a) / avg(b) > 1 and avg(b) <> 0

-- case: children-with-different-key-types
create table asset(price int); create table car(code varchar(10) primary key) inherits (asset); create table desk(code int primary key) inherits (asset); insert into car values (1, 'a'); insert into desk values (2, 7)
update asset set price = price + 1
delete from asset where price = 3 returning price
select * from asset order by 1

-- case: least-bigint-literal
create table b(id int primary key, n bigint); insert into b values (1, null), (2, 1)
select id from b where coalesce(n, '-9223372036854775808') - 1 < 0
select id from b where -coalesce(n, '-9223372036854775808') > 0
select id from b where '-9223372036854775808'::bigint - n < 0

-- case: guard-stays-behind-in-sent-join
K: set kluster.default_shard = 1
create table a(id int primary key, code text, n int); create table b(id int primary key, pat text, n int); insert into a select g, 'x', 10 from generate_series(1, 1000) g; insert into b select g, case when g % 2 = 0 then 'y' else 'x' end, g % 2 from generate_series(1, 1000) g
analyze a, b
select count(*) from a join b using (id) where a.code ~ b.pat and a.n / b.n > 1

-- case: local-conditions-not-by-cost
K: set kluster.default_shard = 1
create table a(id int primary key, x numeric); create table b(id int primary key, x numeric); insert into a select g, g % 3 from generate_series(1, 1000) g; insert into b select g, 1 from generate_series(1, 1000) g
analyze a, b
select count(*) from a join b using (id) where 1 / (a.x - b.x) > 0 and a.x <> b.x

-- case: bad-pattern-of-unneeded-row
create table t(id int primary key, k int, v int); create index on t (k); insert into t select g, g % 100, (g * 37) % 1009 from generate_series(1, 1000) g
analyze t
begin; declare c no scroll cursor for select i, (select v from t where id = i) from (values (1, 'a'), (2, 'b'), (3, '[')) o(i, pat) where 'ab' ~ pat
fetch 1 from c
commit

-- case: window-stops-early
create table t(id int primary key, k int, v int); create index on t (k); insert into t select g, g % 100, (g * 37) % 1009 from generate_series(1, 1000) g
analyze t
select * from (select x.v, row_number() over (rows unbounded preceding) rn from generate_series(1, 20) g, lateral (select v from t where id = g offset 0) x where 100 / (10 - g) > 0) y where rn <= 2

-- case: unneeded-key-with-infinite-time
create table term(k int, pos int, ends timestamp, primary key (k, pos)); insert into term select g % 100, g, case when g % 100 = 3 then timestamp 'infinity' else '2024-01-01' end from generate_series(1, 1000) g
analyze term
select g, case when g <> 3 then (select sum(extract(year from ends)::int) from term where k = g) end from generate_series(1, 5) g

-- case: guarded-cast-of-key
create table d(k int, id int, v int, primary key (k, id)); insert into d select g % 20, g, (g * 37) % 1009 from generate_series(1, 1000) g
K: alter table d set (distribute_by = k, partitions = 4)
analyze d
prepare q(bigint) as select count(*) from d where $1 <= 2147483647 and k = $1::int
execute q(3)
execute q(3000000000)

-- case: cast-in-subquery-that-never-runs
create table d(k int, id int, v int, primary key (k, id)); insert into d select g % 20, g, (g * 37) % 1009 from generate_series(1, 1000) g
K: alter table d set (distribute_by = k, partitions = 4)
analyze d
create function rows_of(j jsonb) returns bigint language plpgsql as $$ begin return case when jsonb_typeof(j) = 'number' then (select count(*) from d where k = j::int) else -1 end; end $$
select rows_of('3')
select rows_of('"all"')

-- case: stable-check-function-sees-earlier-batch
create table t (id int primary key)
create function stored() returns bigint language plpgsql stable as $$ begin return (select count(*) from t); end $$; alter table t add check (stored() < 3)
K: set kluster.batch_size = 5
begin; insert into t values (0)
insert into t select generate_series(1, 20)
commit
select count(*) from t

-- case: upsert-row-trigger-with-transition-table
create table t (id int primary key, v int); create table audit (id int, total bigint); insert into t values (1, 1), (2, 2)
create function f() returns trigger language plpgsql as $$ begin insert into audit select new.id, sum(v) from n; return null; end $$
create trigger f after update on t referencing new table as n for each row execute function f()
insert into t values (1, 10), (2, 20) on conflict (id) do update set v = excluded.v
select * from audit order by id

-- case: deferred-trigger-leaves-cursor-open
create table t (id int primary key)
create function f() returns trigger language plpgsql as $$ declare c cursor for select id from t; n int; begin open c; fetch c into n; return null; end $$; create constraint trigger f after insert on t deferrable initially deferred for each row execute function f()
insert into t values (1)
select name from pg_cursors where name = 'c'
insert into t values (2)
select * from t order by id

-- case: audit-trigger-rechecks-old-orphan
create table p (id int primary key); create table c (id int primary key, p bigint, v int); create table audit (who bigint references p); insert into p values (1); insert into c values (1, 9, 0)
alter table c add foreign key (p) references p not valid
create function f() returns trigger language plpgsql as $$ begin insert into audit values (1); return new; end $$; create trigger f before update on c for each row execute function f()
update c set v = 1
select * from c

-- case: duplicate-enum-label-in-message
create type reaction as enum (U&'\+01F44D', 'none'); create table t (post int, r reaction, primary key (post, r))
insert into t values (1, U&'\+01F44D'), (1, U&'\+01F44D')

-- case: constructed-xml-cannot-be-read
create table t (id int primary key, x xml)
insert into t values (1, xmlelement(name a, 'page' || chr(12) || 'break'))
select id, length(x::text) from t

-- case: time-zone-of-writer-in-stored-text
create table t (id int primary key, r tstzrange, a timestamptz[])
set time zone 60
insert into t values (1, '[2024-01-01 00:00+00,)', '{2024-01-01 00:00+00}')
B: select extract(epoch from lower(r)), extract(epoch from a[1]) from t

-- case: array-of-composite-gets-not-null-attribute
create domain required as int not null; create type part as (a int); create table t (id int primary key, parts part[]); insert into t values (1, array[row(1)::part])
alter type part add attribute b required
select parts::text from t

-- case: privilege-for-row-outside-partial-index
create role row_writer; grant row_writer to current_user
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$; revoke all on function canon from public
create table t (id int primary key, v text, live bool); create index on t (canon(v)) where live; grant all on t to row_writer
set role row_writer
insert into t values (1, 'a', false)
insert into t values (2, 'a', true)
reset role
