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
