-- Rare statements that the other compute node must apply as the first one has run them.

-- case: replica-identity-using-index
create table t (id int not null); create unique index k on t (id)
alter table t replica identity using index k
B: select relreplident from pg_class where oid = 't'::regclass

-- case: cluster-marks-index-on-one-node
create table t (id int primary key); create materialized view m as select 1 as a; create index k on m (a)
cluster t using t_pkey
cluster m using k
B: select indexrelid::regclass::text from pg_index where indisclustered order by 1

-- case: statement-ends-with-fraction
create temp table scratch (a int); create table t (id int, rate numeric)
alter table t alter rate set default .5
create view v as select * from t where rate > .25

-- case: oid-literal-without-cast
create temp table shift (a text primary key, b text unique); create sequence s
do $$ begin execute format('create table t (id bigint default nextval(%L), a int)', 's'::regclass::oid); exception when feature_not_supported then create table t (id bigint default nextval('s'), a int); end $$
B: insert into t (a) values (1) returning id

-- case: skipped-statistics-are-created-on-other-node
create table t_old (a int, b int); create statistics st on a, b from t_old; create table t (a int, b int)
begin; create statistics if not exists st on a, b from t
B: drop table t_old
commit
B: select count(*) from pg_statistic_ext

-- case: unseen-function-changed-later
create function f(bigint) returns text language sql as $$ select 'big' $$
begin; create view v as select f(1)
B: create function f(int) returns text language sql as $$ select 'small' $$
grant execute on function f(int) to public
commit
B: select * from v

-- case: guard-prevents-inlining
create function norm(text) returns text immutable language sql as 'select lower($1)'
create table p (id int, mail text) partition by range (id); create table p1 partition of p default; create index own on p1 (lower(mail))
create index whole on p (norm(mail))
B: select indexname from pg_indexes where tablename = 'p1' order by 1

-- case: reset-all-keeps-parameter-of-library
create extension pg_trgm; create role a_search; select similarity('a', 'b')
alter role a_search set pg_trgm.similarity_threshold = 0.5
alter role a_search reset all
B: select rolconfig from pg_roles where rolname = 'a_search'

-- case: two-tenants-made-at-once
create table counter (id int primary key, n int); insert into counter values (1, 0)
begin; create role a_one
B: begin; update counter set n = n + 1 where id = 1
B: create role a_two
update counter set n = n + 1 where id = 1
B: commit
commit
select * from counter

-- case: support-function-runs-under-loan
create role a_guest; grant a_guest to current_user; grant create on schema public to a_guest; create view marker as select 1 as a
create function closed() returns float8 security definer language plpgsql as $$ begin comment on view public.marker is 'called'; return 1; end $$; revoke all on function closed from public
set role a_guest
create function gap(int, int) returns float8 immutable language plpgsql as $$ begin return public.closed(); exception when insufficient_privilege then return 1; end $$
create type span as range (subtype = int, subtype_diff = gap)
create materialized view m as select span(g, g + 1) as s from generate_series(1, 1000) g
create index on m using gist (s)
reset role
B: select obj_description('marker'::regclass)

-- case: domain-check-runs-under-loan
create role a_reader; grant a_reader to current_user; grant create on schema public to a_reader; create view marker as select 1 as a
create function closed() returns bool security definer language plpgsql as $$ begin comment on view public.marker is 'called'; return true; end $$; revoke all on function closed from public
set role a_reader
create domain code as int; create materialized view earlier as select array[1::code] as a
alter domain code add check (closed()) not valid
create materialized view later as select * from earlier
reset role
B: select obj_description('marker'::regclass)
B: select * from later

-- case: failed-reindex-leaves-index-on-one-node
create function scaled(int) returns int immutable language plpgsql as $$ begin return $1 / coalesce(current_setting('app.scale', true), '1')::int; end $$
create materialized view m as select 1 as a; create index k on m (scaled(a))
set app.scale = 0
reindex index concurrently k

-- case: failed-load-is-not-noticed
create function most() returns int language sql as 'select 9'; create function fits(int) returns bool language plpgsql as $$ begin return $1 <= most(); end $$
create domain qty as int check (fits(value)); create type line_item as (n qty)
create materialized view m as select row(1)::line_item as item
B: select * from m

-- case: domain-check-is-false-later
create table tags (name text primary key); insert into tags values ('new')
create function known(text) returns bool stable language plpgsql as $$ begin return exists (select from public.tags where name = $1); end $$; create domain tag as text check (known(value))
begin; create view v as select '{new}'::tag[] as a; delete from tags; commit
B: select * from v

-- case: quoted-temporary-schema
create temp table scratch (a int)
do $$ begin create function f("pg_temp"."scratch"."a"%type) returns int language sql as 'select 1'; exception when feature_not_supported then create function f(int) returns int language sql as 'select 1'; end $$
B: select f(1)

-- case: database-sets-role
create role a_owner; grant a_owner to current_user
do $$ begin execute format('alter database %I set role = a_owner', current_database()); end $$
create table t (id int)
do $$ begin execute format('alter database %I reset role', current_database()); end $$
B: select * from t
