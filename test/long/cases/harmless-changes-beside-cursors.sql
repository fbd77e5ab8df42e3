-- Cursors that were read ahead go on after a change on which their functions do not depend.

-- case: role-beside-pg-backend-pid
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_pid; grant rv3_pid to current_user; grant select on o to rv3_pid; grant insert on log to rv3_pid
create function shown(i int) returns text stable language plpgsql as $f$ begin return (pg_backend_pid() > 0)::text || i; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rv3_pid
fetch 1 from c
commit

-- case: path-beside-pg-backend-pid
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function shown(i int) returns text stable language plpgsql as $f$ begin return (pg_backend_pid() > 0)::text || i; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
fetch 1 from c
commit

-- case: role-beside-pg-column-size-in-the-cursor
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_size; grant rv3_size to current_user; grant select on o to rv3_size; grant insert on log to rv3_size
create function shown(i int) returns text stable language plpgsql as $f$ begin return 'n' || i; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id), pg_column_size(id) from o order by id; fetch 1 from c
insert into log values (1)
set local role rv3_size
fetch 1 from c
commit

-- case: path-beside-pg-is-in-recovery
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function shown(i int) returns text stable language plpgsql as $f$ begin return pg_is_in_recovery()::text || i; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
fetch 1 from c
commit

-- case: role-beside-pg-typeof
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_typeof; grant rv3_typeof to current_user; grant select on o to rv3_typeof; grant insert on log to rv3_typeof
create function shown(i int) returns text stable language plpgsql as $f$ begin return case when pg_typeof(i)::oid = 23 then i::text end; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rv3_typeof
fetch 1 from c
commit

-- case: path-beside-advisory-lock
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function shown(i int) returns text stable language plpgsql as $f$ begin perform pg_advisory_xact_lock_shared(i); return i; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
fetch 1 from c
commit

-- case: role-beside-constant-regconfig
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_config; grant rv3_config to current_user; grant select on o to rv3_config; grant insert on log to rv3_config
create function shown(i int) returns text stable language plpgsql as $f$ begin return to_tsvector('pg_catalog.english'::regconfig, 'cats ' || i)::text; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rv3_config
fetch 1 from c
commit

-- case: path-beside-constant-regconfig
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function shown(i int) returns text stable language plpgsql as $f$ begin return to_tsvector('pg_catalog.english'::regconfig, 'cats ' || i)::text; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
fetch 1 from c
commit

-- case: path-beside-qualified-regclass
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function shown(i int) returns text stable language plpgsql as $f$ begin return ('public.o'::regclass::oid > 0)::text || i; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
fetch 1 from c
commit

-- case: path-beside-words-that-begin-like-lookups
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function shown(i int) returns text stable language plpgsql as $f$ declare region text := 'asia'; has_rows bool := true; pg_count int := 1; begin return regexp_replace(region || has_rows || pg_count || i, 'a', 'b'); end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
fetch 1 from c
commit

-- case: held-cursor-commits-after-reset-role
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_held; grant rv3_held to current_user; grant select on o to rv3_held; grant insert on log to rv3_held
create function shown(i int) returns text stable language plpgsql as $f$ begin return (pg_backend_pid() > 0)::text || i; end $f$
begin; set local enable_sort = off; set role rv3_held; declare c no scroll cursor with hold for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
reset role
commit
fetch all from c
close c

-- case: role-when-both-may-call-the-helper
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_both; grant rv3_both to current_user; grant select on o to rv3_both; grant insert on log to rv3_both
alter default privileges revoke execute on functions from public
create function helper(i int) returns text stable language plpgsql as $f$ begin return 'n' || i; end $f$
create function shown(i int) returns text stable language plpgsql as $f$ begin return helper(i); end $f$
grant execute on function helper(int), shown(int) to rv3_both
alter default privileges grant execute on functions to public
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rv3_both
fetch 1 from c
commit

-- case: role-beside-private-helper-of-a-definer
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_definer; grant rv3_definer to current_user; grant select on o to rv3_definer; grant insert on log to rv3_definer
create function helper(i int) returns text stable language plpgsql as $f$ begin return 'n' || i; end $f$
revoke execute on function helper(int) from public
create function shown(i int) returns text stable security definer set search_path = public language plpgsql as $f$ begin return helper(i); end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rv3_definer
fetch 1 from c
commit

-- case: role-beside-path-from-current
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_current; grant rv3_current to current_user; grant select on o to rv3_current; grant insert on log to rv3_current
set search_path = "$user", public
create function shown(i int) returns text stable set search_path from current language plpgsql as $f$ begin return 'n' || i; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rv3_current
fetch 1 from c
commit

-- case: role-beside-definer-with-path-from-current
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_defcur; grant rv3_defcur to current_user; grant select on o to rv3_defcur; grant insert on log to rv3_defcur
set search_path = "$user", public
create function shown(i int) returns text stable security definer set search_path from current language plpgsql as $f$ begin return 'n' || i; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rv3_defcur
fetch 1 from c
commit

-- case: row-security-beside-arithmetic
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ begin return i + 1; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local row_security = off
fetch 1 from c
commit

-- case: abbreviations-beside-arithmetic
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ begin return i + 1; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local timezone_abbreviations = 'India'
fetch 1 from c
commit

-- case: reader-with-row-security-off
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ begin return 'n' || i; end $f$
create function next_of(c refcursor) returns text set row_security = off language plpgsql as $f$ declare r record; begin fetch c into r; return r.shown; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
select next_of('c')
commit

-- case: opener-with-row-security-off
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ begin return 'n' || i; end $f$
create function report() returns refcursor set row_security = off set enable_sort = off language plpgsql as $f$ declare c refcursor := 'c'; begin open c no scroll for select id, shown(id) from o order by id; insert into log values (1); return c; end $f$
begin; select report()
fetch all from c
commit

-- case: loop-that-writes-through-row-security-off
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ begin return 'n' || i; end $f$
create function note(i int) returns void security definer set row_security = off language sql as 'insert into log values (i)'
set enable_sort = off
do $$ declare r record; c no scroll cursor for select id, shown(id) from o order by id; begin for r in c loop perform note(r.id); end loop; end $$
select * from log order by id

-- case: definer-opens-cursor-with-pg-backend-pid
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_opener; grant rv3_opener to current_user; grant select on o to rv3_opener; grant insert on log to rv3_opener
create function shown(i int) returns text stable language plpgsql as $f$ begin return (pg_backend_pid() > 0)::text || i; end $f$
create function report() returns refcursor security definer set search_path = public, pg_temp set enable_sort = off language plpgsql as $f$ declare c refcursor := 'c'; r record; begin open c no scroll for select id, shown(id) from o order by id; fetch c into r; insert into log values (1); return c; end $f$
begin; set local role rv3_opener; select report()
fetch all from c
commit

-- case: definer-opens-cursor-with-regconfig
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv3_opener2; grant rv3_opener2 to current_user; grant select on o to rv3_opener2; grant insert on log to rv3_opener2
create function shown(i int) returns text stable language plpgsql as $f$ begin return to_tsvector('english'::regconfig, 'cats ' || i)::text; end $f$
create function report() returns refcursor security definer set search_path = public, pg_temp set enable_sort = off language plpgsql as $f$ declare c refcursor := 'c'; r record; begin open c no scroll for select id, shown(id) from o order by id; fetch c into r; insert into log values (1); return c; end $f$
begin; set local role rv3_opener2; select report()
fetch all from c
commit

-- case: path-keeps-citext
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create extension citext
create function shown(i int) returns text stable language plpgsql as $f$ declare v int; begin v := i + 1; return v; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
fetch 1 from c
commit

-- case: prefix-with-a-dollar
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare k text := 'v'; begin return current_setting('my$app.' || k, true) || i; end $f$
begin; set local enable_sort = off; select set_config('my$app.v', 'a', true); declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'step 2'
fetch 1 from c
commit

-- case: first-temporary-table-beside-a-lookup
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ begin return (to_regclass('public.o') is not null)::text || i; end $f$
begin; set local enable_sort = off; set local search_path = pg_temp, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
create temp table scratch (id int) on commit drop
fetch 1 from c
commit

-- case: plain-statement-sets-row-security-between-its-scans
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
insert into log values (1), (2)
create function first_id() returns int stable language plpgsql as $f$ begin return sign(pg_backend_pid()); end $f$
create function step(i int) returns int language plpgsql as $f$ begin insert into log values (i + 10); perform set_config('row_security', 'off', true); return i; end $f$
select step(id) from o where id = 1 union all select id from log where id = (select first_id())

-- case: plain-statement-sets-path-between-its-scans
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
insert into log values (1), (2)
create function first_id() returns int stable language plpgsql as $f$ begin return sign(pg_backend_pid()); end $f$
create function step(i int) returns int language plpgsql as $f$ begin insert into log values (i + 10); perform set_config('search_path', 'tb, public', true); return i; end $f$
select step(id) from o where id = 1 union all select id from log where id = (select first_id())

-- case: setting-with-another-prefix
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('shop.' || k) || i; end $f$
begin; set local enable_sort = off; set local shop.tenant = 'a'; declare c no scroll cursor for select id, shown('tenant', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local audit.reason = 'export'
fetch 1 from c
commit

-- case: execute-beside-setting-in-a-savepoint
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin execute 'select $1 * 2' into v using i; return v; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
savepoint s; set local r4o.reason = 'x'; insert into log values (2); rollback to s
fetch 1 from c
commit

-- case: execute-beside-set-and-reset
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin execute 'select $1 * 2' into v using i; return v; end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local r4p.reason = 'x'; insert into log values (2); reset r4p.reason
fetch 1 from c
commit

-- case: loop-with-execute-and-failed-step
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin execute 'select $1 * 2' into v using i; return v; end $f$
insert into o select generate_series(4, 80); analyze o
do $$ declare r record; begin for r in select id, shown(id) from o order by id loop insert into log values (r.id); begin perform set_config('r4s.step', 'retry', true); perform 1 / (r.id - r.id); exception when division_by_zero then null; end; end loop; end $$
select count(*) from log

-- case: empty-placeholder-then-library
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create extension pg_trgm
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin execute 'select $1 * 2' into v using i; return v; end $f$
B: begin; set local pg_trgm.similarity_threshold = 0.5; commit
B: begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
B: insert into log values (1)
B: select similarity('abc', 'abd') > 0
B: fetch 1 from c
B: commit
