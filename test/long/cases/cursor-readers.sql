-- case: early-scan-has-snapshot-of-function
create table t(id int primary key, v int); insert into t values (1, 1), (2, 2); create table log(n int)
create temp table state(v int); insert into state values (1)
create function cur() returns int stable language plpgsql as $$ begin return (select v from state); end $$
create function advance() returns bool language plpgsql as $$ begin update state set v = v + 1; insert into log values (1); return true; end $$
select id from t where (select advance()) and v = cur()

-- case: early-scan-gets-tenant-through-function
create table t(id int primary key, tenant int); insert into t values (1, 1), (2, 2); create table log(n int)
create function tenant() returns int stable language plpgsql as $$ begin return current_setting('app.tenant')::int; end $$
create function audit() returns bool language plpgsql as $$ declare old text := current_setting('app.tenant'); begin perform set_config('app.tenant', '2', true); insert into log values (1); perform set_config('app.tenant', old, true); return true; end $$
set app.tenant = '1'
select id from t where (select audit()) and tenant = tenant()
select id from t where (select audit()) and tenant = (select current_setting('app.tenant')::int)

-- case: cursor-finished-under-set-role
create role clerk; grant clerk to current_user
create table t(id int primary key); insert into t values (1), (2), (3); create table log(n int); grant insert on log to clerk; create table seen(id int, other bool)
create function is_other(i int) returns bool stable language plpgsql as $$ begin return current_user = 'clerk'; end $$
begin; declare c no scroll cursor for select id, is_other(id) from t order by id
fetch 1 c
set local role clerk; insert into log values (1); reset role
fetch all c
commit
insert into t select generate_series(4, 100)
do $$ declare r record; begin for r in select id, is_other(id) o from t loop set local role clerk; insert into log values (r.id); reset role; insert into seen values (r.id, r.o); end loop; end $$
select count(*) from seen where other

-- case: cursor-of-released-savepoint-gets-settings
create table t(id int primary key); insert into t values (1), (2); create table log(n int)
create function shown(i int) returns text stable language plpgsql as $$ begin return (date '2024-01-01' + i)::text; end $$
create function audit() returns int language sql set datestyle = 'German' as $$ insert into log values (1) returning n $$
begin; savepoint s; declare c no scroll cursor for select id, shown(id) from t order by id; release s
select audit()
fetch all c
commit

-- case: cursor-with-volatile-subquery-starts-late
create table t(id int primary key, tenant int, v int); create index on t (tenant); insert into t values (1, 1, 0), (2, 2, 0)
create function tenant() returns int language plpgsql as $$ begin return 1; end $$
begin; insert into t values (3, 1, 0); declare c cursor for select id, v from t where tenant = (select tenant()) order by id
B: insert into t values (4, 1, 0)
fetch all c
declare d cursor for select id, v from t where tenant = (select tenant()) order by id
update t set v = 9
fetch all d
commit

-- case: recursion-repeats-scan-unnoticed
create table node(id int primary key, parent int); insert into node select g, case when g <= 6 then g - 1 else -g end from generate_series(1, 2000) g
analyze node
K: set kluster.batch_size = 2
set enable_nestloop = off; set enable_mergejoin = off
begin; insert into node values (3000, 6)
insert into node with recursive r(id) as (select 1 union all select n.id from node n join r on n.parent = r.id where n.id < 20000) select id + 10000, id from r
commit
select * from node where id > 2000 order by 1

-- case: refcursor-keeps-user-in-subquery
create role clerk; grant clerk to current_user
create table mail(id int primary key, owner text); insert into mail values (1, current_user), (2, 'clerk')
create function inbox() returns refcursor language plpgsql security definer as $$ declare c refcursor := 'c'; begin open c for select id from mail where owner = (select current_user::text); return c; end $$
set role clerk
begin; select inbox()
fetch all from c
commit

-- case: refcursor-restarts-with-newer-rows
create role clerk; grant clerk to current_user
create table mail(id int primary key, owner text); insert into mail values (1, current_user), (2, 'clerk')
create function inbox() returns refcursor language plpgsql security definer as $$ declare c refcursor := 'c'; begin open c for select id from mail where owner = current_user::text order by id; return c; end $$
set role clerk
begin; select inbox()
B: update mail set id = 3 where id = 2 -- at once
fetch all from c
commit

-- case: cursor-refuses-other-time-zone
create table e (id int primary key, at timestamptz); insert into e values (1, '2024-01-01 23:00+00'), (2, '2024-01-02 23:00+00')
set timezone = 'UTC'
begin; declare k cursor for select id from e where at::date = date '2024-01-02'; declare plain cursor for select at::text from e order by id
set local timezone = 'Asia/Tokyo'
fetch all plain
K: do $$ declare k refcursor := 'k'; begin move k; assert false; exception when feature_not_supported then end $$
commit

-- case: cursor-refuses-rows-of-other-reader
create table t(id int primary key); insert into t values (1), (2), (3)
create function tagged(i int) returns text stable language plpgsql as $$ begin return current_setting('app.tenant') || i; end $$
begin; set local app.tenant = 'a'; declare k no scroll cursor for select tagged(id) from t order by id
insert into t values (4); set local app.other = 'x'
fetch 1 k
set local app.tenant = 'b'
K: do $$ declare k refcursor := 'k'; begin move k; assert false; exception when feature_not_supported then end $$
commit

-- case: cursor-loops-of-definer-over-tenants
create role clerk; grant clerk to current_user
create table t(id int primary key, v int); insert into t select g, g from generate_series(1, 80) g; create table log(n int)
create function v_of(i int) returns int stable language plpgsql as $$ begin return (select v from t where id = i); end $$
create function work() returns void security definer set search_path = public language plpgsql as $$ declare r record; c cursor for select id, v_of(id + 1) v from t where id > (select min(id) from t) order by id; begin update t set v = v + 1; for r in select id, v_of(id - 1) v from t order by id loop perform set_config('app.tenant', r.id::text, true); update t set v = r.v where id = r.id; end loop; open c; insert into log values (0); loop fetch c into r; exit when not found; begin update t set v = r.v where id = r.id; exception when division_by_zero then end; end loop; close c; end $$
set role clerk; select work(); reset role
select sum(v * id) from t

-- case: definer-reads-own-cursor-after-change
create table t(id int primary key, v int); insert into t values (1, 1), (2, 2)
create function v_of(i int) returns int stable language plpgsql as $$ begin return (select v from t where id = i); end $$
create function job() returns int security definer language plpgsql as $$ declare c cursor for select v_of(id) from t order by id; n int; begin update t set v = v + 1; open c; update t set v = v + 10; fetch c into n; close c; return n; end $$
select job()
select * from t order by id

-- case: function-with-search-path-reads-own-cursor
create table t(id int primary key, v int); insert into t values (1, 1), (2, 2)
create function v_of(i int) returns int stable language plpgsql as $$ begin return (select v from t where id = i); end $$
create function job() returns int set search_path = public language plpgsql as $$ declare c cursor for select v_of(id) from t order by id; n int; begin open c; update t set v = v + 10; fetch c into n; close c; return n; end $$
begin isolation level repeatable read; select job()
commit
select * from t order by id

-- case: cursor-for-changes-since-watermark
create table ev(id int primary key); insert into ev values (1), (2), (3); create table mark(id int primary key, n int)
create function last_mark() returns int stable language plpgsql as $$ begin return (select n from mark); end $$
create function news() returns refcursor security definer language plpgsql as $$ declare c refcursor := 'c'; begin insert into mark values (1, 1) on conflict do nothing; open c for select id from ev where id > last_mark() order by id; update mark set n = 3; return c; end $$
begin; select news()
fetch all c
commit

-- case: loop-changes-table-under-set-role
create role clerk; grant clerk to current_user
create table t(id int primary key, v int); insert into t select i, i from generate_series(1, 30) i; grant all on t to clerk
create function v_of(i int) returns int stable language plpgsql as $$ begin return (select v from t where id = i); end $$
do $$ declare r record; begin update t set v = v + 1; for r in select id, v_of(id) v from t loop set local role clerk; update t set v = r.v * 2 where id = r.id; reset role; end loop; end $$
select sum(v) from t

-- case: loop-sets-time-zone-of-each-account
create table t(id int primary key, zone text); insert into t select i, 'Etc/GMT+' || i % 12 from generate_series(1, 30) i; create table log(n int)
create function twice(i int) returns int stable language plpgsql as $$ begin return 2 * i; end $$
do $$ declare r record; begin for r in select twice(id) n, zone from t loop perform set_config('timezone', r.zone, true); insert into log values (r.n); end loop; end $$
select sum(n) from log

-- case: fetch-behind-last-row-is-refused
create table t(id int primary key); insert into t values (1); create table log(n text); set app.step = 'a'
create function step(i int) returns text stable language plpgsql as $$ begin return current_setting('app.step') || i; end $$
do $$ declare c no scroll cursor for select step(id) from t; s text; begin open c; loop fetch c into s; exit when not found; insert into log values (s); perform set_config('app.step', 'b', true); end loop; end $$
select * from log

-- case: commit-fails-for-held-cursor
create role clerk; grant clerk to current_user
create table t(id int primary key, d date); insert into t values (1, '2020-01-01'), (2, '2020-01-01'); create table log(n int)
create function year_of(d date) returns int stable language plpgsql as $$ begin return extract(year from d); end $$
begin; declare c no scroll cursor with hold for select year_of(d) from t
insert into log values (1); set local role clerk
commit
fetch all c
select * from log

-- case: cursor-keeps-former-search-path
create schema a; create schema b; create table a.rate(n int); create table b.rate(n int); insert into a.rate values (1); insert into b.rate values (2)
create table t(id int primary key); insert into t values (1), (2); create table log(n int)
create function rate_now() returns int stable language plpgsql as $$ begin return (select n from rate); end $$
begin; set local search_path = a, public; declare c no scroll cursor for select id from t where id = rate_now()
set local search_path = b, public
fetch all c
commit

-- case: unrelated-subquery-refuses-fetch
create table t(id int primary key); insert into t values (1), (2); create temp table m(n int); insert into m values (0); set app.lang = 'en'
begin; declare c no scroll cursor for select id, (select current_setting('app.lang')) from t where id > (select max(n) from m) order by id
set local app.lang = 'de'
fetch all c
commit

-- case: definer-reads-own-cursor-for-other-user
create role clerk; grant clerk to current_user
create table t(id int primary key, v int); insert into t values (1, 1), (2, 2); create table ids(id int primary key); insert into ids values (1), (2)
K: alter table t set (distribute_by = id, partitions = 2)
create view shown as select * from t
create function v_of(i int) returns int stable language plpgsql as $$ begin return (select v from t where id = i); end $$
create function shown_of(i int) returns int stable language sql return (select v from shown where id = i)
create function job() returns int[] security definer set search_path = public language plpgsql as $$ declare c cursor for select v_of(id) from ids order by id; d scroll cursor for select shown_of(id) from ids order by id; n int; m int; begin update t set v = v + 1; open c; open d; update t set v = v + 10; fetch c into n; fetch last from d into m; close c; close d; return array[n, m]; end $$
set role clerk; select job()

-- case: refcursor-between-two-log-entries
create role clerk; grant clerk to current_user
create table t(id int primary key); insert into t values (1), (2); create table log(n int); create table pay(id int primary key, n int); insert into pay values (1, 10), (2, 20); alter table pay enable row level security; create policy p on pay using (id = 1); grant select on pay to clerk
create function pay_of(i int) returns int stable language plpgsql as $$ begin return (select n from pay where id = i); end $$
create function list() returns refcursor security definer set search_path = public language plpgsql as $$ declare c refcursor := 'c'; begin insert into log values (1); open c for select id, pay_of(id) from t order by id; insert into log values (2); return c; end $$
set role clerk
begin isolation level repeatable read; select list()
fetch all c
commit

-- case: cursor-refuses-only-zones-and-paths-that-matter
create schema other; create table other.t(id int); create table t(id int primary key); insert into t values (1), (2); create table e(id int primary key, at timestamptz); insert into e values (1, '2024-01-01 23:00+00')
create function at_of(i int) returns text stable language plpgsql as $$ begin return (select at from e where id = i); end $$
create function id_of(i int) returns int stable language plpgsql as $$ begin return (select id from t where id = i); end $$
begin; declare a no scroll cursor for select at_of(id) from t; declare b no scroll cursor for select id_of(id) from t order by id
insert into t values (3); set local timezone = 'Asia/Tokyo'; set local search_path = public, other
fetch 1 b
K: do $$ declare k refcursor := 'a'; begin move k; assert false; exception when feature_not_supported then end $$
set local search_path = other, public
K: do $$ declare k refcursor := 'b'; begin move k; assert false; exception when feature_not_supported then end $$
commit

-- case: cursor-keeps-definer-after-caught-error
create role keeper; grant keeper to current_user; grant create on schema public to keeper
set role keeper
create table note (n int); create function as_keeper(i int) returns int language plpgsql stable as $$ begin if current_user <> 'keeper' then raise exception 'runs as another role'; end if; return i; end $$
create function fetch_and_fail(c refcursor) returns void language plpgsql set work_mem = '5MB' as $$ declare i int; begin fetch c into i; raise division_by_zero; end $$
create function work() returns int language plpgsql security definer as $$ declare c refcursor; i int; begin open c no scroll for select as_keeper(g) from generate_series(1, 3) g; begin perform fetch_and_fail(c); exception when division_by_zero then null; end; insert into note values (1); fetch c into i; close c; return i; end $$
reset role
select work()

-- case: cursor-keeps-view-owner-after-caught-error
create role keeper; grant keeper to current_user; grant create on schema public to keeper
set role keeper
create table note (n int); create function as_keeper(i int) returns int language plpgsql stable as $$ begin if current_user <> 'keeper' then raise exception 'runs as another role'; end if; return i; end $$
create function fetch_and_fail(c refcursor) returns void language plpgsql set work_mem = '5MB' as $$ declare i int; begin fetch c into i; raise division_by_zero; end $$
create function work() returns int language plpgsql  as $$ declare c refcursor; i int; begin open c no scroll for select as_keeper(g) from generate_series(1, 3) g; begin perform fetch_and_fail(c); exception when division_by_zero then null; end; insert into note values (1); fetch c into i; close c; return i; end $$
create materialized view m as select work() with no data
reset role
refresh materialized view m
select * from m

-- case: forgotten-cursor-of-refresh-in-wrapper
create role keeper; grant keeper to current_user; grant create on schema public to keeper
set role keeper
create table note (n int); create function as_keeper(i int) returns int language plpgsql stable as $$ begin if current_user <> 'keeper' then raise exception 'runs as another role'; end if; return i; end $$
create function leave_open() returns int language plpgsql  as $$ declare c refcursor; i int; begin open c no scroll for select as_keeper(g) from generate_series(1, 3) g; fetch c into i; return i; end $$
create materialized view m as select leave_open() with no data
reset role
create function renew() returns void language plpgsql set work_mem = '5MB' as $$ begin refresh materialized view m; end $$
begin
select renew()
insert into note values (1)
commit

-- case: cursor-returns-through-two-failed-functions
create role m59_c; grant m59_c to current_user; grant all on schema public to m59_c; create table note (n int)
create function who(i int) returns bool language plpgsql stable as $$ begin return current_user = 'm59_c'; end $$
create function below(c refcursor) returns void language plpgsql set work_mem = '5MB' as $$ begin move c; raise division_by_zero; end $$
create function above(c refcursor) returns void language plpgsql security definer as $$ begin move c; perform below(c); end $$; alter function above owner to m59_c
begin; declare c no scroll cursor for select who(g) from generate_series(1, 4) g
do $$ begin perform above('c'); exception when division_by_zero then null; end $$
insert into note values (1)
fetch all c
commit

-- case: forgotten-cursor-of-definer-is-not-run-by-caller
create role keeper; grant keeper to current_user; grant create on schema public to keeper
set role keeper
create table note (n int); create function as_keeper(i int) returns int language plpgsql stable as $$ begin if current_user <> 'keeper' then raise exception 'runs as another role'; end if; return i; end $$
create function leave_open() returns int language plpgsql security definer as $$ declare c refcursor; i int; begin open c no scroll for select as_keeper(g) from generate_series(1, 3) g; fetch c into i; return i; end $$
reset role
begin
select leave_open()
insert into note values (1)
commit
select * from note

-- case: returned-cursor-misses-later-changes
create role clerk; grant clerk to current_user; create table t (id int primary key, v int); insert into t values (1, 1), (2, 2); grant all on t to clerk
create function v_of(i int) returns int stable language plpgsql as $$ begin return (select v from t where id = i); end $$
create function list() returns refcursor security definer language plpgsql as $$ declare c refcursor := 'c'; begin open c for select v_of(g) from generate_series(1, 2) g; return c; end $$
set role clerk
begin; select list(); update t set v = v + 10
fetch all c
commit
begin isolation level repeatable read; select list(); update t set v = v + 10
fetch all c
commit
begin; update t set v = -v; select list(); update t set v = v + 10
fetch all c
commit

-- case: returned-cursor-misses-commit-after-own-write
create role clerk; grant clerk to current_user; create table t (id int primary key, v int); insert into t values (1, 1), (2, 2); grant all on t to clerk
create function v_of(i int) returns int stable language plpgsql as $$ begin return (select v from t where id = i); end $$
create function list() returns refcursor security definer language plpgsql as $$ declare c refcursor := 'c'; begin open c for select v_of(g) from generate_series(1, 2) g; return c; end $$
begin; set local role clerk; select list(); update t set v = 10 where id = 1
B: update t set v = 20 where id = 2
fetch all c
commit

-- case: returned-cursor-and-table-with-blank
create role clerk; grant clerk to current_user; create table "order line" (id int primary key, v int); insert into "order line" values (1, 1), (2, 2); grant all on "order line" to clerk
create function v_of(i int) returns int stable language plpgsql as $$ begin return (select v from "order line" where id = i); end $$
create function list() returns refcursor security definer language plpgsql as $$ declare c refcursor := 'c'; begin open c for select v_of(g) from generate_series(1, 2) g; return c; end $$
begin isolation level repeatable read; set local role clerk; select list(); update "order line" set v = v + 10
fetch all c
commit

-- case: returned-cursor-and-write-before-ddl
create role clerk; grant clerk to current_user; grant all on schema public to clerk; create table t (id int primary key, v int); insert into t values (1, 1), (2, 2); alter table t owner to clerk
create function v_of(i int) returns int stable language plpgsql as $$ begin return (select v from t where id = i); end $$
create function list() returns refcursor security definer language plpgsql as $$ declare c refcursor := 'c'; begin open c for select v_of(g) from generate_series(1, 2) g; return c; end $$
begin; set local role clerk; select list(); update t set v = v + 10; alter table t add x int
fetch all c
commit
