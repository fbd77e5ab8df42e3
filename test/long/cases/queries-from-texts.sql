-- Functions that run a query from a text in a cursor that was read ahead, and names that only resemble them.

-- case: path-table-name-from-parts
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create schema ta; create schema tb; create table ta.conf (v text primary key); create table tb.conf (v text primary key); insert into ta.conf values ('a'); insert into tb.conf values ('b')
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin execute 'select v from co' || 'nf' into v; return v; end $f$
begin; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: path-query-in-cursor
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create schema ta; create schema tb; create table ta.conf (v text primary key); create table tb.conf (v text primary key); insert into ta.conf values ('a'); insert into tb.conf values ('b')
begin; set local search_path = ta, public; insert into log values (0); declare c no scroll cursor for select id, query_to_xml('select v from conf where 0 < ' || id, false, true, '')::text as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%<v>b</v>%', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: path-table-to-xml-by-name
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create schema ta; create schema tb; create table ta.conf (v text primary key); create table tb.conf (v text primary key); insert into ta.conf values ('a'); insert into tb.conf values ('b')
create function shown(t text, i int) returns text stable language plpgsql as $f$ declare v text; begin return table_to_xml(t::regclass, false, true, '')::text; end $f$
begin; set local search_path = ta, public; declare c no scroll cursor for select id, shown('conf', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%<v>b</v>%', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: path-query-in-atomic-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create schema ta; create schema tb; create table ta.conf (v text primary key); create table tb.conf (v text primary key); insert into ta.conf values ('a'); insert into tb.conf values ('b')
create function shown(i int) returns text stable language sql begin atomic select query_to_xml('select v from conf', false, true, '')::text; end
begin; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%<v>b</v>%', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: path-current-schema-in-argument
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create schema ta; create schema tb; create table ta.conf (v text primary key); create table tb.conf (v text primary key); insert into ta.conf values ('a'); insert into tb.conf values ('b')
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v; return v; end $f$
begin; set local search_path = ta, public; declare c no scroll cursor for select id, run('select current_schema::text', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'tb', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: builtin-setting-in-argument
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v; return v; end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, run('select current_setting(''application_name'') as v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: builtin-setting-in-cursor
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
begin; set local application_name = 'a'; insert into log values (0); declare c no scroll cursor for select id, query_to_xml('select current_setting(''application_name'') as v, ' || id || ' as i', false, true, '')::text as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%<v>b</v>%', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: builtin-setting-in-atomic-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language sql begin atomic select query_to_xml('select current_setting(''application_name'') as v', false, true, '')::text; end
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%<v>b</v>%', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: builtin-setting-in-default
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int, q text default 'select current_setting(''application_name'') as v') returns text stable language plpgsql as $f$ declare v text; begin execute q into v; return v; end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: builtin-setting-in-view
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create view report as select query_to_xml('select current_setting(''application_name'') as v', false, true, '')::text as x
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin return (select x from report); end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%<v>b</v>%', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: builtin-setting-in-view-for-table-to-xml
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create view report as select current_setting('application_name') as v
begin; set local application_name = 'a'; declare c no scroll cursor for select id, table_to_xml('report', false, true, '')::text as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%<v>b</v>%', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: builtin-setting-in-stored-query
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create table reports (id int primary key, body text); insert into reports select g, 'select current_setting(''application_name'') as v' from generate_series(1, 2) g
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin execute (select body from reports where id = i) into v; return v; end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: pg-settings-in-atomic-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language sql begin atomic select setting from pg_settings where name = 'application_name'; end
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: xmlbinary
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin return query_to_xml(q, false, true, '')::text; end $f$
begin; set local xmlbinary = base64; declare c no scroll cursor for select id, shown('select ''abc''::bytea as v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local xmlbinary = hex
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown like '%<v>616263</v>%', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: setting-of-extension-in-execute
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create extension pg_trgm
select similarity('a', 'a')
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin execute 'select current_setting(''pg_trgm.similarity_threshold'')' into v; return v; end $f$
begin; set local pg_trgm.similarity_threshold = 0.25; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local pg_trgm.similarity_threshold = 0.5
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = '0.5', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: definer-reads-role-in-argument
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create role rq_acting; grant rq_acting to current_user; grant select on o to rq_acting
create function shown(q text, i int) returns text stable security definer language plpgsql as $f$ declare v text; begin execute q into v; return v; end $f$
begin; declare c no scroll cursor for select id, shown('select current_setting(''role'')', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rq_acting
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'rq_acting', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: ts-stat-as-field
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin return ((q).ts_stat).word; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown('select current_setting(''app.tenant'')::tsvector', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: own-function-as-field-of-text
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function answer(q text) returns text stable language plpgsql as $f$ declare v text; begin execute q into v; return v; end $f$
create function shown(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin return (q).answer; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown('select current_setting(''app.tenant'') as v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: operator-of-ts-rewrite-in-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create operator ### (leftarg = tsquery, rightarg = text, function = ts_rewrite)
create function shown(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin return ('x'::tsquery ### q)::text; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown('select ''x''::tsquery, current_setting(''app.tenant'')::tsquery', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = '''b''', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: aggregate-in-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function step(state text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute 'select current_setting(''app.tenant'') as v' into v; return v; end $f$
create aggregate tagged(int) (sfunc = step, stype = text)
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin return (select tagged(i)); end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: check-of-domain-in-cursor
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function is_allowed(i int) returns bool stable language plpgsql as $f$ declare v text; begin execute 'select current_setting(''app.tenant'') as v' into v; return v = 'a'; end $f$; create domain allowed as int check (is_allowed(value))
begin; set local app.tenant = 'a'; declare c no scroll cursor for select g::allowed as shown from generate_series(1, 2) g; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert false, 'checked for the former tenant'; exception when feature_not_supported or check_violation then null; end $$
commit

-- case: crosstab-in-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create extension tablefunc
create function shown(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin return (select x from crosstab(q) as t (k text, x text)); end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown('select ''k''::text, ''c''::text, current_setting(''app.tenant'')', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: connectby-in-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create extension tablefunc
create view tree as select current_setting('app.tenant') as k, 'root'::text as parent
create function shown(t text, i int) returns text stable language plpgsql as $f$ declare v text; begin return (select k from connectby(t, 'k', 'parent', 'root', 0) as x (k text, parent text, level int) where level = 1); end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown('tree', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown::text; exception when feature_not_supported then null; end $$
commit

-- case: schema-to-xml-after-own-change
create schema z; create table z.s (id int primary key, n int); insert into z.s values (1, 5)
begin; update z.s set n = 6
declare c no scroll cursor for select g, substring(schema_to_xml('z', true, true, '')::text from '<n>(\d+)</n>') as shown from generate_series(1, 2) g; fetch 1 from c
update z.s set n = 0
fetch 1 from c
commit

-- case: database-to-xml-after-own-change
create schema z; create table z.s (id int primary key, n int); insert into z.s values (1, 5)
begin; update z.s set n = 6
declare c no scroll cursor for select g, substring(database_to_xml(true, true, '')::text from '<n>(\d+)</n>') as shown from generate_series(1, 2) g; fetch 1 from c
update z.s set n = 0
fetch 1 from c
commit

-- case: execute-as-privilege
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin return has_function_privilege('abs(int)', 'EXECUTE')::text; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
fetch 1 from c
commit

-- case: execute-as-column
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create table rights (id int primary key, execute bool); insert into rights values (1, true), (2, false)
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin return (select r.execute::text from rights r where r.id = i); end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
fetch 1 from c
commit

-- case: execute-as-value-with-other-role
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create role rq_value; grant rq_value to current_user; grant select on o to rq_value
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin return case i when 1 then 'read' else 'execute' end; end $f$
begin; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rq_value
fetch 1 from c
commit

-- case: execute-with-own-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create schema ta; create schema tb; create table ta.conf (v text primary key); create table tb.conf (v text primary key); insert into ta.conf values ('a'); insert into tb.conf values ('b')
create function shown(i int) returns text stable set search_path = ta language plpgsql as $f$ declare v text; begin execute 'select v from conf' into v; return v; end $f$
begin; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
fetch 1 from c
commit

-- case: similar-names
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create table jobs (id int primary key, ts_stat text, query_to_xml text, executed bool); insert into jobs values (1, 'a', 'b', true), (2, 'c', 'd', false)
create function execute_ts_rewrite(i int) returns text stable language plpgsql as $f$ declare v text; begin return 'row ' || i; end $f$
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; begin return (select j.ts_stat || query_to_xml || executed::text || execute_ts_rewrite(i) from jobs j where j.id = i); end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
fetch 1 from c
commit

-- case: execute-after-settings-have-come-back
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function run(q text, i int) returns text stable language plpgsql as $f$ declare v text; begin execute q into v; return v; end $f$
create function logged(i int) returns void language sql set work_mem = '7MB' set search_path = public, pg_temp as 'insert into log values (i)'
begin; declare c no scroll cursor for select id, run('select current_setting(''work_mem'') <> ''7MB''', id) from o order by id; fetch 1 from c
select logged(1)
fetch 1 from c
savepoint s; set local statement_timeout = '1h'; set local app.new = 'x'; insert into log values (2); rollback to s
fetch 1 from c
commit

-- case: crosstab-and-schema-to-xml-in-an-update
create extension tablefunc; create schema z; create table z.s (id int primary key, n int, m text); insert into z.s select g, g from generate_series(1, 3) g
update z.s set n = (select x from crosstab('select ''k''::text, ''c''::text, sum(n)::int from z.s where 0 < ' || id) as t (k text, x int))
update z.s set m = 'x', n = (select count(*) from regexp_matches(schema_to_xml('z', true, false, id::text)::text, '<m>x</m>', 'g'))
select * from z.s order by id
