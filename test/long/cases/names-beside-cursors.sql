-- Cursors that were read ahead: names that are looked up, rights to call, and settings that built-in code reads.

-- case: prefix-names-a-table-for-to-regclass
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create table tb.invoice (id int primary key)
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return (to_regclass(current_setting('app.' || k, true)) is not null)::text; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; set local app.v = 'invoice'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'true', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-names-a-table-for-serial-sequence
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create table ta.invoice (id serial primary key); create table tb.invoice (id serial primary key)
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return pg_get_serial_sequence(current_setting('app.' || k, true), 'id'); end $f$
begin; set local enable_sort = off; set local search_path = ta, public; set local app.v = 'invoice'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'tb.invoice_id_seq', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-names-a-function-for-to-regproc
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function tb.on_order() returns int language sql as 'select 1'
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return (to_regproc(current_setting('app.' || k, true)) is not null)::text; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; set local app.v = 'on_order'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'true', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-beside-to-regclass-in-the-cursor
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create table tb.invoice (id int primary key)
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
begin; set local enable_sort = off; set local search_path = ta, public; set local app.v = 'invoice'; declare c no scroll cursor for select id, to_regclass(shown('v', id)) is not null as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'true', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-names-a-table-in-a-condition
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create table tb.invoice (id int primary key)
create function first_id(k text) returns int stable language plpgsql as $f$ begin return case when to_regclass(current_setting('app.' || k, true)) is null then 1 else 3 end; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; set local app.v = 'invoice'; declare c no scroll cursor for select id as shown from o where id >= first_id('v') order by id
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = '3', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-beside-text-search-configuration-of-each-schema
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create text search configuration ta.docs (copy = simple); create text search configuration tb.docs (copy = english)
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return to_tsvector('docs', current_setting('app.' || k, true))::text; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; set local app.v = 'cats'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = '''cat'':1', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-beside-operator-of-each-schema
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function ta.first_of(a text, b int) returns text immutable language sql as 'select a'; create function tb.second_of(a text, b int) returns text immutable language sql as 'select b::text'
create operator ta.### (leftarg = text, rightarg = int, function = ta.first_of); create operator tb.### (leftarg = text, rightarg = int, function = tb.second_of)
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true) ### i; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; set local app.v = 'a'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = '2', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-beside-function-in-the-schema-of-the-role
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role cursor_tenant; grant cursor_tenant to current_user; grant select on o to cursor_tenant; grant insert on log to cursor_tenant
create schema cursor_tenant; grant usage on schema cursor_tenant to cursor_tenant
create function public.rate(i int) returns text stable language plpgsql as $f$ begin return 'common'; end $f$
create function cursor_tenant.rate(i int) returns text stable language plpgsql as $f$ begin return 'own'; end $f$
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true) || rate(i); end $f$
begin; set local enable_sort = off; set local search_path = "$user", public; set local app.v = 'x'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role cursor_tenant
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'xown', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-below-own-path-with-the-schema-of-the-role
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role cursor_below; grant cursor_below to current_user; grant select on o to cursor_below; grant insert on log to cursor_below
create schema cursor_below; grant usage on schema cursor_below to cursor_below
create function public.rate(i int) returns text stable language plpgsql as $f$ begin return 'common'; end $f$
create function cursor_below.rate(i int) returns text stable language plpgsql as $f$ begin return 'own'; end $f$
create function shown(k text, i int) returns text stable set search_path = "$user", public language plpgsql as $f$ begin return current_setting('app.' || k, true) || rate(i); end $f$
begin; set local enable_sort = off; set local app.v = 'x'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role cursor_below
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'xown', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-in-function-that-the-next-role-may-not-call
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role cursor_caller; grant cursor_caller to current_user; grant select on o to cursor_caller; grant insert on log to cursor_caller
create function secret(k text) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
revoke execute on function secret(text) from public
create function shown(k text, i int) returns text stable language plpgsql as $f$ declare v text; begin perform secret(k); v := secret(k); return v; end $f$
begin; set local enable_sort = off; set local app.v = 'key'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role cursor_caller
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert false, 'called for the former user'; exception when feature_not_supported or insufficient_privilege then null; end $$
commit

-- case: prefix-beside-schema-that-the-next-role-may-not-use
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role cursor_usage; grant cursor_usage to current_user; grant select on o to cursor_usage; grant insert on log to cursor_usage
create schema vault; create table vault.keys (id int primary key)
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return (to_regclass(current_setting('app.' || k, true)) is not null)::text; end $f$
begin; set local enable_sort = off; set local app.v = 'vault.keys'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role cursor_usage
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert false, 'looked up for the former user'; exception when feature_not_supported or insufficient_privilege then null; end $$
commit

-- case: prefix-in-policy-function-and-row-security-off
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role cursor_rows; grant cursor_rows to current_user; grant select on o to cursor_rows; grant insert on log to cursor_rows
create table doc (id int primary key, tenant text); insert into doc values (1, 'a'), (2, 'b'), (3, 'b'); grant select on doc to cursor_rows
create function setting(k text) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
alter table doc enable row level security; create policy own on doc using (tenant = setting('v'))
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return (select count(*) from doc)::text; end $f$
begin; set local enable_sort = off; set local role cursor_rows; set local app.v = 'a'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local row_security = off
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert false, 'filtered although row_security is off'; exception when feature_not_supported or insufficient_privilege then null; end $$
commit

-- case: prefix-beside-quoted-identifiers
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return format('%I', current_setting('app.' || k, true)); end $f$
begin; set local enable_sort = off; set local app.v = 'invoice'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local quote_all_identifiers = on
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = '"invoice"', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-beside-xmlbinary
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return xmlelement(name b, convert_to(current_setting('app.' || k, true), 'UTF8'))::text; end $f$
begin; set local enable_sort = off; set local app.v = 'abc'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local xmlbinary = hex
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = '<b>616263</b>', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-beside-xmloption
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return xml_is_well_formed(current_setting('app.' || k, true))::text; end $f$
begin; set local enable_sort = off; set local app.v = 'abc'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local xmloption = document
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'false', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-names-an-abbreviation-of-a-zone
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return to_char(to_timestamp(0) at time zone current_setting('app.' || k, true), 'HH24:MI'); end $f$
begin; set local enable_sort = off; set local app.v = 'IST'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local timezone_abbreviations = 'India'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = '05:30', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: prefix-beside-time-in-xmlforest
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create table ev (id int primary key, at timestamptz); insert into ev select g, '2024-01-01 20:00+00' from generate_series(1, 3) g; analyze ev
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return current_setting('app.' || k, true); end $f$
begin; set local enable_sort = off; set local timezone = 'UTC'; set local app.v = 'a'; declare c no scroll cursor for select id, shown('v', id) as other, xmlforest(at) as shown from ev order by id; fetch 1 from c
insert into log values (1)
set local timezone = 'Asia/Tokyo'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%+09:00%', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: dot-in-a-json-literal-before-the-name
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, names jsonb, i int) returns text stable language plpgsql as $f$ begin return current_setting('{"log.source": "application_name"}' || names ->> k); end $f$
begin; set local enable_sort = off; set local application_name = 'a'; declare c no scroll cursor for select id, shown('log.source', '{}', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'b', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: array-function-beside-time-in-xmlforest
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create table ev (id int primary key, at timestamptz); insert into ev select g, '2024-01-01 20:00+00' from generate_series(1, 3) g; analyze ev
create function tags(i int) returns text[] stable language plpgsql as $f$ begin return array['a']; end $f$
begin; set local enable_sort = off; set local timezone = 'UTC'; declare c no scroll cursor for select id, tags(id) as other, xmlforest(at) as shown from ev order by id; fetch 1 from c
insert into log values (1)
set local timezone = 'Asia/Tokyo'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%+09:00%', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: array-argument-beside-time-in-xmlattributes
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create table ev (id int primary key, at timestamptz); insert into ev select g, '2024-01-01 20:00+00' from generate_series(1, 3) g; analyze ev
create function label(variadic parts int[]) returns text stable language plpgsql as $f$ begin return parts[1]::text; end $f$
begin; set local enable_sort = off; set local timezone = 'UTC'; declare c no scroll cursor for select id, xmlelement(name e, xmlattributes(at as at), label(id, 2)) as shown from ev order by id; fetch 1 from c
insert into log values (1)
set local timezone = 'Asia/Tokyo'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text like '%+09:00%', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: no-refusal-for-prefix-in-an-inlined-function
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function setting(k text) returns text stable language sql as $f$ select current_setting('app.' || k, true) $f$
create function shown(k text, i int) returns text stable language plpgsql as $f$ begin return i::text; end $f$
begin; set local enable_sort = off; set local app.v1 = 'a'; set local app.v2 = 'b'; declare c no scroll cursor for select id, setting('v' || id) as other, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'step 2'
fetch 1 from c
commit

-- case: no-refusal-for-prefix-in-an-atomic-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function shown(k text, i int) returns text stable language sql begin atomic select current_setting('app.' || k, true) from o where id = i; end
begin; set local enable_sort = off; set local app.v = 'a'; declare c no scroll cursor for select id, shown('v', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local application_name = 'step 2'
fetch 1 from c
commit

-- case: no-refusal-for-zone-beside-a-domain-of-an-array-of-texts
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create domain tags as text[]
create function shown(t tags, i int) returns text stable language plpgsql as $f$ begin return t[1]; end $f$
begin; set local enable_sort = off; set local timezone = 'UTC'; declare c no scroll cursor for select id, shown('{a}', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local timezone = 'Asia/Tokyo'
fetch 1 from c
commit

-- case: cast-to-regclass-in-a-body
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create table ta.invoice (id int primary key); create table tb.invoice (id int primary key)
create function shown(t text, i int) returns text stable language plpgsql as $f$ begin return t::regclass = 'tb.invoice'::regclass; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown('invoice', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = 'true', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: domain-of-each-schema
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create domain ta.amount as numeric(8, 2); create domain tb.amount as numeric(8, 0)
create function shown(i int) returns text stable language plpgsql as $f$ begin return (i::amount)::text; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown = '2', r.shown; exception when feature_not_supported then null; end $$
commit

-- case: private-function-in-the-cursor-itself-is-read-by-another-role
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role cursor_reader; grant cursor_reader to current_user
create function shown(i int) returns int stable language plpgsql as $f$ begin return i + 1; end $f$
revoke execute on function shown(int) from public
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) from o order by id; fetch 1 from c
insert into log values (1)
set local role cursor_reader
fetch 1 from c
commit

-- case: shared-operator-and-word-like-a-type-of-names-are-read-with-another-path
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create function first_of(a text, b int) returns text immutable language sql as 'select a'; create operator ### (leftarg = text, rightarg = int, function = first_of)
create function shown(region text, i int) returns text stable language plpgsql as $f$ begin return regexp_replace(region ### i, 'a', 'b'); end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown('asia', id) from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
fetch 1 from c
commit

-- case: own-function-named-current-setting
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema util
create function util.current_setting(k text) returns text stable language plpgsql as $f$ begin return pg_catalog.current_setting('r4a.' || k, true); end $f$
create function shown(i int) returns text stable language plpgsql as $f$ begin return util.current_setting('tenant'); end $f$
begin; set local enable_sort = off; set local r4a.tenant = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local r4a.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'b', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: overload-of-current-setting-with-fallback
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create function current_setting(k text, fallback text) returns text stable language plpgsql as $f$ begin return coalesce(nullif(pg_catalog.current_setting(k, true), ''), pg_catalog.current_setting('r4b.' || fallback)); end $f$
create function shown(i int) returns text stable language plpgsql as $f$ begin return current_setting('r4b.own', 'tenant'::text); end $f$
begin; set local enable_sort = off; set local r4b.tenant = 'a'; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local r4b.tenant = 'b'
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'b', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: qualified-regclass-printed
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create table ta.t (id int primary key)
create function shown(i int) returns text stable language plpgsql as $f$ begin return format('%s', 'ta.t'::regclass); end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'ta.t', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: qualified-regtype-printed
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create type ta.mood as enum ('ok')
create function shown(i int) returns text stable language plpgsql as $f$ begin return 'ta.mood'::regtype; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'ta.mood', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: pg-typeof-printed
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create type ta.mood as enum ('ok')
create function shown(v anyelement, i int) returns text stable language plpgsql as $f$ begin return format('%s', pg_typeof(v)); end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown('ok'::ta.mood, id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'ta.mood', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: pg-function-with-name-of-relation-as-text
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create sequence ta.x; create view tb.x as select 1 as a
create function shown(t text, i int) returns boolean stable language plpgsql as $f$ begin return pg_relation_filenode(t) is null; end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown('x', id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'true', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: collation-for-printed
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create schema ta; create schema tb
create collation ta.bytes (locale = 'C')
create function shown(i int) returns text stable language plpgsql as $f$ begin return pg_collation_for(i::text collate ta.bytes); end $f$
begin; set local enable_sort = off; set local search_path = ta, public; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local search_path = tb, public
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'ta.bytes', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit

-- case: own-path-with-schema-that-the-role-may-not-use
create table o (id int primary key); create table log (id int primary key); insert into o values (1), (2), (3); analyze o
create role rv4_us; grant rv4_us to current_user; grant select on o to rv4_us; grant insert on log to rv4_us
create schema hidden
create function hidden.label() returns text stable language plpgsql as $f$ begin return 'hidden'; end $f$
create function public.label() returns text stable language plpgsql as $f$ begin return 'public'; end $f$
create function shown(i int) returns text stable set search_path = hidden, public language plpgsql as $f$ begin return label(); end $f$
begin; set local enable_sort = off; declare c no scroll cursor for select id, shown(id) as shown from o order by id; fetch 1 from c
insert into log values (1)
set local role rv4_us
do $$ declare c refcursor := 'c'; r record; begin fetch c into r; assert r.shown::text = 'public', coalesce(r.shown::text, 'null'); exception when feature_not_supported then null; end $$
commit
