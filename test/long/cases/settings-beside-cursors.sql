-- Which changes of settings, paths and domains matter to a cursor that was read ahead.

-- case: library-loaded-by-a-query
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
create extension pg_trgm
B: begin; declare c no scroll cursor for select id, run('select $1 * 2', id) as shown from o order by id; fetch 1 from c
B: insert into log values (1)
B: select similarity('abc', 'abd') > 0
B: fetch 1 from c
B: commit

-- case: library-loaded-in-a-loop
create table o (id int primary key); create table log (id int primary key); insert into o select generate_series(1, 30); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
create extension pg_trgm
B: do $$ declare r record; begin for r in select id, run('select $1 * 2', id) as shown from o order by id loop insert into log values (r.id); perform similarity(r.shown, '2'); end loop; end $$
select count(*) from log

-- case: plpgsql-loaded-by-a-block
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
B: begin; declare c no scroll cursor for select id, length(table_to_xml('o', false, true, id::text)::text) > 0 as shown from o order by id; fetch 1 from c
B: insert into log values (1)
B: do $$ begin null; end $$
B: fetch 1 from c
B: commit

-- case: opened-under-own-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
create function report() returns refcursor language plpgsql set search_path = public, pg_temp as $f$ declare c refcursor := 'c'; begin open c no scroll for select id, setting('tenant', id) from o order by id; insert into log values (1); return c; end $f$
begin; set local app.tenant = 'a'; select report()
fetch all from c
commit

-- case: opened-under-own-work-mem
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
create function report() returns refcursor language plpgsql set work_mem = '64MB' as $f$ declare c refcursor := 'c'; begin open c no scroll for select id, setting('tenant', id) from o order by id; update o set id = id + 10 where id = 3; return c; end $f$
begin; set local app.tenant = 'a'; select report()
fetch all from c
commit

-- case: fetched-under-own-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
create function next_of(c refcursor) returns text language plpgsql set search_path = public, pg_temp as $f$ declare r record; begin fetch c into r; return r.shown; end $f$
begin; declare c no scroll cursor for select id, run('select $1 * 2', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
select next_of('c')
commit

-- case: timeout-around-the-write
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
begin; declare c no scroll cursor for select id, run('select $1 * 2', id) as shown from o order by id; fetch 1 from c
set local lock_timeout = '5s'; insert into log values (1); set local lock_timeout = default
fetch 1 from c
commit

-- case: timeout-in-a-savepoint
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
begin; declare c no scroll cursor for select id, run('select $1 * 2', id) as shown from o order by id; fetch 1 from c
savepoint s; set local statement_timeout = '1h'; insert into log values (1); rollback to s
fetch 1 from c
commit

-- case: loop-with-asynchronous-commit
create table o (id int primary key); create table log (id int primary key); insert into o select generate_series(1, 30); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
do $$ declare r record; begin for r in select id, run('select $1 * 2', id) as shown from o order by id loop insert into log values (r.id); set local synchronous_commit = off; commit; end loop; end $$
select count(*) from log

-- case: read-only-after-the-write
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
begin; declare c no scroll cursor for select id, run('select $1 * 2', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set transaction read only
fetch 1 from c
commit

-- case: schema-to-xmlschema-with-other-role
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role ras_schema; grant ras_schema to current_user; grant select on o to ras_schema; grant insert on log to ras_schema
create schema z; create table z.secret (id int primary key); grant usage on schema z to ras_schema
create function shown(i int) returns text stable language plpgsql as $f$ begin return (schema_to_xmlschema('z', false, false, '')::text like '%secret%')::text; end $f$
begin; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role ras_schema
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'false', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: query-to-xmlschema-with-other-role
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role ras_query; grant ras_query to current_user; grant select on o to ras_query; grant insert on log to ras_query
create table secret (id int primary key)
create function shown(q text, i int) returns text stable language plpgsql as $f$ begin return (query_to_xmlschema(q, false, false, '')::text like '%id%')::text; end $f$
begin; declare c no scroll cursor for select id, shown('select id from secret', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role ras_query
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert false, 'described for the former user'; exception when feature_not_supported or insufficient_privilege then null; end $$
commit

-- case: seen-first-under-own-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb; create table ta.conf (v text primary key); create table tb.conf (v text primary key); insert into ta.conf values ('a'); insert into tb.conf values ('b')
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
create function wrapper(i int) returns text stable set search_path = ta language plpgsql as $f$ begin return public.run('select 1', i); end $f$
begin; set local search_path = ta, public; declare c no scroll cursor for select id, wrapper(id) as other, run('select v from conf', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: path-by-computed-name-seen-under-own-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function shown(i int) returns text stable language plpgsql as $f$ declare n text := 'search_path'; begin return current_setting(n); end $f$
create function wrapper(i int) returns text stable set search_path = ta language plpgsql as $f$ begin return public.shown(i); end $f$
begin; set local search_path = ta, public; declare c no scroll cursor for select id, wrapper(id) as other, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown like 'tb%', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: check-planned-under-callers-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema z; create function z.most() returns int immutable language sql as 'select 10'
begin; set local search_path = z, public; create function z.is_small(i int) returns bool immutable language sql as 'select i < most()'; create domain z.small as int check (z.is_small(value)); commit
create function shown(i int) returns int stable set search_path = z language sql begin atomic select (i::z.small)::int; end
B: select id, shown(id) as shown from o order by id

-- case: check-cached-under-callers-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema z; create function z.most() returns int immutable language sql as 'select 10'
begin; set local search_path = z, public; create function z.is_small(i int) returns bool immutable language sql as 'select i < most()'; create domain z.small as int check (z.is_small(value)); commit
create function shown(i int) returns int stable set search_path = z language sql begin atomic select (i::z.small)::int; end
create function public.most() returns int immutable language sql as 'select 0'
B: select id, shown(id) as shown from o order by id

-- case: domain-dropped-under-a-cursor
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create domain positive as int check (value > 0)
create function shown(i int) returns text stable language plpgsql as $f$ begin return i::text; end $f$
begin; declare c no scroll cursor for select g, shown((g::positive)::int) as shown from generate_series(1, 3) g; fetch 1 from c
drop domain positive
insert into log values (1)
fetch 1 from c
commit

-- case: domain-that-checks-itself-in-unused-default
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create domain chain as int
create function shown(i int, j int default (1::chain)::int) returns text stable language plpgsql as $f$ begin return i::text; end $f$
alter domain chain add check (value < 1 or (value - 1)::chain is not null) not valid
select id, shown(id, 2) from o order by id

-- case: field-with-the-name-of-a-built-in
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create type person as (age int, height int)
create function shown(i int) returns text stable language plpgsql as $f$ declare p person; begin p := row(i, 180); return (p).age::text; end $f$
begin; set local timezone = 'UTC'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local timezone = 'Asia/Tokyo'
fetch 1 from c
commit

-- case: crosstab-not-begun
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create extension tablefunc
begin; declare c no scroll cursor for select * from crosstab('select id::text, ''c''::text, id from o order by 1') as t (k text, x int)
insert into log values (1)
set local lock_timeout = '5s'
fetch 1 from c
commit

-- case: progress-beside-computed-setting
create table o (id int primary key); create table log (id int primary key); insert into o select generate_series(1, 30); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
set app.tenant = 'a'
do $$ declare r record; begin for r in select id, setting('tenant', id) as shown from o order by id loop perform set_config('application_name', 'job at ' || r.id, true); insert into log values (r.id); end loop; end $$
select count(*) from log

-- case: loop-calls-function-that-sets-role
create table o (id int primary key); create table log (id int primary key); insert into o select generate_series(1, 30); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
create role rl_loop; grant rl_loop to current_user; grant select on o to rl_loop; grant select, insert on log to rl_loop
create function logged(i int) returns void language plpgsql set role = rl_loop as $f$ begin insert into log values (i); end $f$
do $$ declare r record; begin for r in select id, setting('tenant', id) as shown from o order by id loop perform logged(r.id); end loop; end $$
select count(*) from log

-- case: role-around-the-write-with-computed-setting
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
create role rl_around; grant rl_around to current_user; grant select on o to rl_around; grant select, insert on log to rl_around
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, setting('tenant', id) as shown from o order by id; fetch 1 from c
set local role rl_around; insert into log values (1); reset role
fetch 1 from c
commit

-- case: role-after-the-write-with-computed-setting
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
create role rl_after; grant rl_after to current_user; grant select on o to rl_after; grant select, insert on log to rl_after
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, setting('tenant', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rl_after
fetch 1 from c
commit

-- case: path-beside-computed-setting
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
create schema ta
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, setting('tenant', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = ta, public
fetch 1 from c
commit

-- case: path-reset-before-commit-of-held-cursor
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
create schema ta
set search_path = ta, public
begin; set local app.tenant = 'a'; declare c no scroll cursor with hold for select id, setting('tenant', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
reset search_path
commit
select count(*) from log
fetch all from c

-- case: zone-beside-computed-setting
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
begin; set local app.tenant = 'a'; set local timezone = 'UTC'; declare c no scroll cursor for select id, setting('tenant', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local timezone = 'Asia/Tokyo'
fetch 1 from c
commit

-- case: definer-below-function-with-own-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable security definer language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
create function wrapper(i int) returns text stable set search_path = public language plpgsql as $f$ begin return run('select $1 * 2', i); end $f$
create schema ta
begin; declare c no scroll cursor for select id, wrapper(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = ta, public
fetch 1 from c
commit

-- case: header-of-a-dump
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
begin; declare c no scroll cursor for select id, run('select $1 * 2', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set statement_timeout = 0; set lock_timeout = 0; set client_encoding = 'UTF8'; set standard_conforming_strings = on; set check_function_bodies = false; set xmloption = content; set client_min_messages = warning; set default_tablespace = ''; set default_table_access_method = heap
fetch 1 from c
commit

-- case: function-bodies-unchecked-in-a-loop
create table o (id int primary key); create table log (id int primary key); insert into o select generate_series(1, 30); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
do $$ declare r record; begin for r in select id, run('select $1 * 2', id) as shown from o order by id loop insert into log values (r.id); set local check_function_bodies = off; end loop; end $$
select count(*) from log

-- case: synchronized-scans-turned-off
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
begin; declare c no scroll cursor for select id, run('select $1 * 2', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local synchronize_seqscans = off
fetch 1 from c
commit

-- case: domain-with-array-check-and-other-zone
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create domain word as text check (cardinality(string_to_array(value, ' ')) = 1)
create function shown(i int) returns text stable language plpgsql as $f$ begin return i::text; end $f$
begin; set local timezone = 'UTC'; declare c no scroll cursor for select id, shown(id)::word as shown from o order by id; fetch 1 from c
insert into log values (1)
set local timezone = 'Asia/Tokyo'
fetch 1 from c
commit

-- case: own-setting-that-begins-with-transaction
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
begin; set local transaction_context.tenant = 'a'; declare c no scroll cursor for select id, run('select current_setting(''transaction_context.tenant'')', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local transaction_context.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: computed-setting-that-begins-with-transaction
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('transaction_vars.' || k, true); end $f$
begin; set local transaction_vars.tenant = 'a'; declare c no scroll cursor for select id, setting('tenant', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local transaction_vars.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: null-equals-in-execute
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
begin; declare c no scroll cursor for select id, run('select ($1 = null)::text', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local transform_null_equals = on
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'false', 'old value'; exception when feature_not_supported then null; end $$
commit

-- case: domain-seen-first-under-own-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb; create table ta.conf (v int primary key); create table tb.conf (v int primary key); insert into ta.conf values (10); insert into tb.conf values (0)
create function fits(i int) returns bool stable language plpgsql as $f$ declare n int; begin execute 'select v from conf' into n; return i < n; end $f$; create domain small as int check (fits(value))
create function wrapper(i int) returns int stable set search_path = ta language sql begin atomic select (i::small)::int; end
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, wrapper(id) as other, id::small as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert false, 'checked with the former path'; exception when feature_not_supported or check_violation then null; end $$
commit

-- case: prefix-with-unknown-setting-set-to-empty
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return coalesce(current_setting('rvempty.' || k, true), 'unset'); end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local rvempty.v = ''
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = '', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-with-unknown-setting-left-empty-by-a-function
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return coalesce(current_setting('rvleft.' || k, true), 'unset'); end $f$
create function as_admin() returns void language plpgsql as $f$ begin perform set_config('rvleft.v', 'admin', true); perform set_config('rvleft.v', '', true); end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
select as_admin()
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = '', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-of-kluster
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('kluster.' || k); end $f$
begin; set local enable_sort = off; set local kluster.consistent_reads = off; declare c no scroll cursor for select id, shown('consistent_reads', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local kluster.consistent_reads = on
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'on', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: named-setting-that-was-unknown-and-is-empty
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
begin; set local enable_sort = off; declare c no scroll cursor for select id, current_setting('named.tenant', true) || id as shown from o order by id; fetch 1 from c
insert into log values (1)
savepoint s; set local named.tenant = 'a'; rollback to s
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = '2', coalesce(r.shown, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: computed-setting-that-was-unknown-and-is-empty
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting(k, true) || i; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown('computed.tenant', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local computed.tenant = ''
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = '2', coalesce(r.shown, 'null'); exception when feature_not_supported then null; end $$
commit
