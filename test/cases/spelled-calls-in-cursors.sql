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
