-- More spellings of calls and settings in the functions of a cursor that was read ahead.

-- case: builtin-comment-after-literal
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return current_setting('application_name' /* c */); end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: builtin-qualified-cast
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return current_setting('application_name'::pg_catalog.text); end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: builtin-cast-with-length
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return current_setting('lock_timeout'::varchar(63)); end $f$
begin; set local lock_timeout = '20s'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local lock_timeout = '30s'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = '30s', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: builtin-quoted-cast
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return current_setting('application_name'::"text", true); end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: builtin-in-variable
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin v := 'application_name'; return current_setting(v); end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: builtin-dollar-literal
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return current_setting($q$application_name$q$); end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: builtin-doubled-quotes
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin execute 'select current_setting(''application_name'')' into v; return v; end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: builtin-pg-settings
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return (select setting from pg_settings where name = 'application_name'); end $f$
begin; set local application_name = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: field-call-comment
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function label_of(x o) returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin r.id := i; return (r)./* c */label_of; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: field-call-blank
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function label_of(x o) returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin r.id := i; return (r). label_of; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: unicode-name
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return U&"ten\0061nt"(); end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: uescape-before-parenthesis
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return U&"tenant" uescape '!' (); end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: execute-escape-before-name
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin execute E'select\ntenant()' into v; return v; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: execute-escape-before-parenthesis
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin execute E'select tenant\n()' into v; return v; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: execute-format
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant() returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin execute format('select %I()', 'tenant') into v; return v; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: operator-in-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function tenant(n int) returns text stable language plpgsql as $$ begin return current_setting('app.tenant'); end $$; create operator ### (rightarg = int, function = tenant)
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return ### i; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: role-setting-comment
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create role rv_role_a; grant rv_role_a to current_user; grant select on o to rv_role_a
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin return current_setting('role' /* c */); end $f$
begin; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local role rv_role_a
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'rv_role_a', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: role-upper-case-before-quote
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create role rv_role_b; grant rv_role_b to current_user; grant select on o to rv_role_b
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin select CURRENT_USER"u" into v; return v; end $f$
begin; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local role rv_role_b
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'rv_role_b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: from-after-trim-in-comment
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create role rv_role_d; grant rv_role_d to current_user; grant select on o to rv_role_d; create table priv (t text primary key); insert into priv values ('x')
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin select t /* no trim( here */ into v from priv; return v; end $f$
begin; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local role rv_role_d
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert false, 'read without the privilege'; exception when feature_not_supported or insufficient_privilege then null; end $$
commit

-- case: from-upper-case-before-quote
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create role rv_role_e; grant rv_role_e to current_user; grant select on o to rv_role_e; create table priv (t text primary key); insert into priv values ('x')
create function shown(i int) returns text stable language plpgsql as $f$ declare v text; r o; begin SELECT t INTO v FROM"priv"; return v; end $f$
begin; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local role rv_role_e
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert false, 'read without the privilege'; exception when feature_not_supported or insufficient_privilege then null; end $$
commit

-- case: setting-in-a-query-as-xml
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(q text) returns text stable language plpgsql as $f$ begin return (xpath('//v/text()', query_to_xml(q, false, true, '')))[1]::text; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown('select current_setting(''app.tenant'') as v, ' || id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: user-in-a-query-as-xml-with-schema
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create role rv_role_xml; grant rv_role_xml to current_user; grant select on o to rv_role_xml
create function shown(q text) returns text stable language plpgsql as $f$ begin return substr(query_to_xml_and_xmlschema(q, false, true, '')::text, 1); end $f$
begin; declare c no scroll cursor for select id, shown('select current_user as v, ' || id || ' as i') from o order by id; move 1 in c
insert into log values (1)
set local role rv_role_xml
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown like '%<v>rv_role_xml</v>%', 'computed as the former role'; exception when feature_not_supported then null; end $$
commit

-- case: setting-in-a-query-for-ts-rewrite
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(q text) returns text stable language plpgsql as $f$ begin return ts_rewrite('x'::tsquery, q)::text; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown('select ''x''::tsquery, current_setting(''app.tenant'')::tsquery where 0 < ' || id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = '''b''', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: setting-in-a-query-for-ts-stat
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function shown(q text) returns text stable language plpgsql as $f$ begin return (ts_stat(q)).word; end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown('select current_setting(''app.tenant'')::tsvector where 0 < ' || id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'b', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: own-function-with-to-xml-in-its-name
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2); analyze o
create function order_to_xml(i int) returns text stable language plpgsql as $f$ begin return '<o>' || i || '</o>'; end $f$
create function shown(i int) returns text stable language plpgsql as $f$ begin return order_to_xml(i); end $f$
begin; set local app.tenant = 'a'; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local app.tenant = 'b'
fetch 1 from c
commit
