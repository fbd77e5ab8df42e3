-- A cursor that was read ahead gives no stale value, however its functions spell their calls.

-- case: comment-before-the-parenthesis
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $$ begin return tenant /* of /* this */ session */ (); end $$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b'; exception when feature_not_supported then null; end $$
commit

-- case: line-comment-before-the-parenthesis
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as E'begin return tenant -- of this session\n (); end'
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b'; exception when feature_not_supported then null; end $$
commit

-- case: form-feed-before-the-parenthesis
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as E'begin return tenant\f(); end'
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b'; exception when feature_not_supported then null; end $$
commit

-- case: comment-behind-a-quoted-name
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $$ begin return "tenant"/**/(); end $$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b'; exception when feature_not_supported then null; end $$
commit

-- case: comment-behind-current-setting
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $$ begin return current_setting/**/('app.tenant'); end $$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b'; exception when feature_not_supported then null; end $$
commit

-- case: name-of-a-setting-built-after-a-cast
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $$ begin return current_setting('app.'::text || 'tenant'); end $$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b'; exception when feature_not_supported then null; end $$
commit

-- case: name-of-a-setting-in-two-lines
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as E'begin return current_setting(''app.''\n''tenant''); end'
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b'; exception when feature_not_supported then null; end $$
commit

-- case: path-table-name-as-argument
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create schema ta; create schema tb; create table ta.conf (v text primary key); create table tb.conf (v text primary key); insert into ta.conf values ('a'); insert into tb.conf values ('b')
create function shown(t text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute format('select v from %I', t) into v; return v; end $f$
begin; set local search_path = ta, public; declare c no scroll cursor for select id, shown('conf', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: aggregate-in-cursor
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function step(state text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute 'select current_setting(''app.tenant'') as v' into v; return v; end $f$
create aggregate tagged(int) (sfunc = step, stype = text)
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, (select tagged(g) from generate_series(id, id) g) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: schema-to-xml-after-other-commit
create schema z; create table z.s (id int primary key, n int); insert into z.s values (1, 5)
begin; declare c no scroll cursor for select g, substring(schema_to_xml('z', true, true, '')::text from '<n>(\d+)</n>') as shown from generate_series(1, 2) g; fetch 1 from c
B: update z.s set n = 0
fetch 1 from c
commit

-- case: crosstab-after-other-commit
create schema z; create table z.s (id int primary key, n int); insert into z.s values (1, 5)
create extension tablefunc
begin; declare c no scroll cursor for select g, (select x from crosstab('select id::text, ''c''::text, n from z.s where 0 < ' || g) as t (k text, x int)) as shown from generate_series(1, 2) g; fetch 1 from c
B: update z.s set n = 0
fetch 1 from c
commit

-- case: plpgsql-loaded-by-a-trigger
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text, i int) returns text stable language sql as $f$ select current_setting('app.' || k, true) from o where id = i $f$
create function noted() returns trigger language plpgsql as $f$ begin return null; end $f$; create trigger noted after insert on log for each row execute function noted()
B: begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, setting('tenant', id) as shown from o order by id; fetch 1 from c
B: insert into log values (1)
B: fetch 1 from c
B: commit

-- case: held-cursor-with-asynchronous-commit
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v using i; return v; end $f$
begin; declare c no scroll cursor with hold for select id, run('select $1 * 2', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local synchronous_commit = off
commit
select count(*) from log
fetch all from c
