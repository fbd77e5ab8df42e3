-- case: case-of-null-parameters-is-double
create table acct(id int primary key, vip bool, n bigint, d numeric(30,10), k int); insert into acct values (1, true, 9007199254740993, 12345678901.0123456789, 5)
set plan_cache_mode = force_generic_plan
prepare u(int, int) as update acct set n = coalesce(n + case when vip then $1 else $2 end, n), d = coalesce(d * case when vip then $1 end, d), k = coalesce(k + case when vip then $1 end, k)
execute u(null, null)
select n::text, d::text, k from acct

-- case: distinct-from-swallows-error
create table tier(id int primary key); create table usr(id int primary key, tier int); insert into tier values (1), (2); insert into usr values (1, null), (2, null)
update usr set tier = (select id from tier) where tier is distinct from (select id from tier)
delete from usr where tier is not distinct from (select id from tier)
select count(*) from usr

-- case: early-scan-gets-tenant-of-function
create table doc(id int primary key, tenant text); insert into doc values (1, 'a'), (2, 'system'); create table audit(n int); alter table doc enable row level security; alter table doc force row level security; create policy p on doc using (tenant = current_setting('app.tenant'))
create function note() returns int language plpgsql as $$ declare was text := current_setting('app.tenant'); begin perform set_config('app.tenant', 'system', true); insert into audit values (1); perform set_config('app.tenant', was, true); return 0; end $$
set app.tenant = 'a'
select note(), (select string_agg(tenant, ',') from doc)

-- case: refcursor-finished-as-its-opener
create role an_reader; grant an_reader to current_user
create table pay(id int primary key, cents int); insert into pay values (1, 4711); create table visit(n int); grant insert on visit to an_reader
create function pay_of(i int) returns text language plpgsql stable as $$ begin return (select cents from pay where id = i); exception when insufficient_privilege then return 'denied'; end $$
create function report() returns refcursor language plpgsql security definer as $$ declare c refcursor := 'c'; begin open c for select pay_of(g), current_user = 'an_reader' from generate_series(1, 1) g; return c; end $$
set role an_reader
begin; select report()
insert into visit values (1)
fetch all from c
commit

-- case: stable-value-ends-snapshots-while-filled
create table cfg(k text primary key, v int); insert into cfg values ('min', 5); create table d(id int primary key, v int); insert into d select g, g from generate_series(1, 20) g
K: alter table d set (distribute_by = id, partitions = 4)
create function setting(n text) returns int language plpgsql as $$ begin return (select v from cfg where k = n); end $$; create function least_v() returns int language plpgsql stable as $$ begin return setting('min'); end $$
select count(*) from d where v > least_v()
select id from d where v > least_v() order by id limit 3
