-- case: reindex-schema-concurrently-keeps-inlined-function
create schema app; create function canon(text) returns text language sql immutable as $$ select lower($1) $$; create table app.t (id int primary key, name text); create unique index on app.t (canon(name))
B: insert into app.t values (1, 'A.b')
create or replace function canon(text) returns text language sql immutable as $$ select replace(lower($1), '.', '') $$
reindex schema concurrently app
B: insert into app.t values (2, 'a..b')
select * from app.t

-- case: maintenance-in-read-only-session
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create schema app; create table app.t (id int primary key, name text); create unique index on app.t (canon(name)); insert into app.t values (1, 'A.b')
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return replace(lower($1), '.', ''); end $$
set default_transaction_read_only = on
reindex schema app
B: insert into app.t values (2, 'ab')
vacuum full app.t
reset default_transaction_read_only

-- case: reindex-index-fails-for-its-sibling
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table t (id int primary key, name text); create unique index on t (canon(name)); insert into t values (1, 'a.b'), (2, 'ab')
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return replace(lower($1), '.', ''); end $$
reindex index t_pkey

-- case: reindex-of-constraint-without-index-column
create function area_of(int) returns box language plpgsql immutable as $$ begin return box(point($1, 0), point($1 + 1, 1)); end $$; create table t (x int primary key, exclude using gist (area_of(x) with &&)); insert into t values (0), (5)
create or replace function area_of(int) returns box language plpgsql immutable as $$ begin return box(point($1, 0), point($1 + 9, 1)); end $$
reindex table t

-- case: renewal-of-each-index-exceeds-64
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table t (id int primary key, name text, doc jsonb); create index on t (canon(name)); insert into t values (1, 'a', '{}')
do $$ begin for i in 1..8 loop execute format('create index i%s on t ((doc ->> %L))', i, 'k' || i); end loop; end $$
do $$ begin for i in 1..8 loop execute format('reindex index i%s', i); end loop; end $$
B: select id from t where canon(name) = 'a'

-- case: index-function-needed-without-new-row
create role clerk; grant clerk to current_user
create function twice(int) returns int language sql immutable as 'select $1 * 2'; revoke execute on function twice from public; create table t (id int primary key, n int); create index on t (twice(n)); create table t1 () inherits (t); grant all on t, t1 to clerk
create function f() returns trigger language plpgsql as $$ begin insert into t1 values (new.*); return null; end $$; create trigger f before insert on t for each row execute function f()
B: set role clerk
B: insert into t select * from t1
B: insert into t values (1, 1)
select * from t

-- case: index-function-of-update-and-with
create role clerk; grant clerk to current_user
create function twice(int) returns int language sql immutable as 'select $1 * 2'; revoke execute on function twice from public; create table t (id int primary key, n int); create index on t (twice(n)); grant all on t to clerk; insert into t values (1, 1)
B: set role clerk
B: with i as (insert into t values (2, 2) returning id) select * from i
B: update t set n = 5 where id = 1
select * from t

-- case: index-function-sends-half-built-insert
create table synonym (word varchar(20) primary key, usual text); insert into synonym values ('colour', 'color')
create function usual_form(text) returns text language plpgsql immutable as $$ declare w text; begin select usual into strict w from public.synonym where word = $1; return w; exception when no_data_found then return $1; end $$
create table tag (id int primary key, name text); create index on tag (usual_form(name))
insert into tag values (1, 'colour'), (2, 'size'), (3, 'color')
B: select * from tag where usual_form(name) = 'color'

-- case: reindex-of-materialized-view-on-other-node
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create materialized view m as select g id, 'U.' || g as name from generate_series(1, 200) g; create index on m (canon(name))
B: select count(*) from m
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return replace(lower($1), '.', ''); end $$
reindex table m
B: set enable_seqscan = off
B: select id from m where canon(name) = 'u7'

-- case: reindex-of-distributed-table-in-migration
create function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
create table t (id int primary key, name text); create index on t (canon(name)); insert into t select g, 'U.' || g from generate_series(1, 50) g
K: alter table t set (distribute_by = id, partitions = 2)
begin; create or replace function canon(text) returns text language plpgsql immutable as $$ begin return replace(lower($1), '.', ''); end $$; reindex table t
commit
B: select id from t where canon(name) = 'u7'

-- case: all-ways-to-rebuild-index-of-view
create schema app; create function app.f(int) returns int language plpgsql immutable as 'begin return $1; end'; create materialized view app.m as select generate_series(1, 9) id; create index i on app.m (app.f(id))
B: set enable_seqscan = off
create or replace function app.f(int) returns int language plpgsql immutable as 'begin return $1 + 1; end'
reindex index concurrently app.i
B: select * from app.m where app.f(id) = 7
create or replace function app.f(int) returns int language plpgsql immutable as 'begin return $1 + 2; end'
reindex schema app
B: select * from app.m where app.f(id) = 7
create or replace function app.f(int) returns int language plpgsql immutable as 'begin return $1 + 3; end'
vacuum full app.m
B: select * from app.m where app.f(id) = 7

-- case: unusable-index-computes-updated-and-existing-rows
create table t (id int primary key, x text); insert into t values (1, '1'), (2, 'north')
create index on t using gist (point(x::float8, 0))
create index concurrently on t using gist (point(x::float8, 0)) where id <> 2
update t set x = 'south' where id = 1
update t set x = 'south' where id = 2
insert into t values (1, 'west'), (3, '3') on conflict do nothing
insert into t values (1, '5') on conflict (id) do update set x = 'east'
select * from t

-- case: reindex-with-pending-checks
create function clean(text) returns text language sql immutable as 'select lower($1)'; create table p (id int primary key); create table t (id int primary key, p int references p initially deferred, name text); create index on t (clean(name))
begin; insert into t values (1, 1, 'Ann'); reindex table t; insert into p values (1)
commit
B: select * from t where clean(name) = 'ann'
begin; insert into t values (2, 2, 'Bob'); insert into p values (2); create or replace function clean(text) returns text language sql immutable as $$ select replace(lower($1), 'b', 'x') $$; reindex table t; commit
B: select * from t where clean(name) = 'xox'
create function noop() returns trigger language plpgsql as 'begin return null; end'; create constraint trigger later after insert on t initially deferred for each row execute function noop()
begin; insert into t values (3, 2, 'Cy'); reindex table t; commit

-- case: reindex-checks-global-key
create function canon(text) returns text language plpgsql immutable as $$ begin return $1; end $$
create table t (id int primary key, v text); insert into t values (1, 'Ann'), (3, 'ann'); create unique index u on t (canon(v))
K: alter table t set (distribute_by = id, partitions = 2)
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
reindex table t
reindex index u

-- case: reindex-checks-global-exclusion
create function span(int) returns int4range language plpgsql immutable as $$ begin return int4range($1, $1 + 1); end $$
create table t (id int primary key, exclude using gist (span(id) with &&)); insert into t values (1), (3)
K: alter table t set (distribute_by = id, partitions = 2)
create or replace function span(int) returns int4range language plpgsql immutable as $$ begin return int4range($1, $1 + 9); end $$
reindex table t

-- case: rewrite-computes-index-as-owner
create role t59_owner; grant t59_owner to current_user; grant all on schema public to t59_owner
create function f(int) returns int language plpgsql immutable as $$ begin if current_user <> 't59_owner' then raise 'not the owner'; end if; return $1; end $$
set role t59_owner
create table t (id int primary key, n int, m int); insert into t values (1, 1, 1); create index on t (f(n))
reset role
alter table t alter m type int using m + 1

-- case: reindex-checks-exclusion-as-owner
create role t59_keeper; grant t59_keeper to current_user; grant all on schema public to t59_keeper
create function f(int) returns int4range language plpgsql immutable as $$ begin if current_user <> 't59_keeper' then raise 'not the owner'; end if; return int4range($1, $1 + 1); end $$
set role t59_keeper
create table t (id int primary key, exclude using gist (f(id) with &&)); insert into t values (1), (3)
reset role
reindex table t

-- case: reindex-undoes-settings-of-functions
create function f(int) returns int4range language plpgsql immutable as $$ begin perform set_config('app.mark', 'changed', false); return int4range($1, $1 + 1); end $$
create table t (id int primary key, exclude using gist (f(id) with &&)); insert into t values (1), (3)
set app.mark = 'kept'
reindex table t
show app.mark

-- case: owner-lacks-usage-of-function-schema
create role m59_a; grant m59_a to current_user; grant all on schema public to m59_a; create schema util
create function util.span(int) returns int4range language plpgsql immutable as $$ begin return int4range($1, $1 + 1); end $$
create table t (id int primary key); insert into t values (1), (3); alter table t owner to m59_a
alter table t add exclude using gist (util.span(id) with &&)
reindex table t

-- case: owner-lacks-usage-of-table-schema
create role m59_b; grant m59_b to current_user; create schema s; grant create on schema s to m59_b
create table s.t (id int primary key, v int); insert into s.t values (1, 1), (3, 3)
K: alter table s.t set (distribute_by = id, partitions = 2)
alter table s.t owner to m59_b
create unique index on s.t (v)

-- case: concurrent-reindex-checks-global-key
create function canon(text) returns text language plpgsql immutable as $$ begin return $1; end $$
create table t (id int primary key, v text); insert into t values (1, 'Ann'), (3, 'ann'); create unique index u on t (canon(v))
K: alter table t set (distribute_by = id, partitions = 2)
set default_transaction_isolation = serializable
reindex table concurrently t
show transaction_isolation; reset default_transaction_isolation
-- Only a check that lets others write finds the duplicate.
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return case when exists (select from pg_locks where pid = pg_backend_pid() and relation = 'public.t'::regclass and mode in ('ShareLock', 'AccessExclusiveLock')) then $1 else lower($1) end; end $$
reindex index concurrently u
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
reindex index concurrently u
delete from t where id = 3
reindex index concurrently u
B: insert into t values (5, 'ANN')

-- case: check-of-global-key-keeps-forced-policies
create table hidden (n int); insert into hidden values (1); alter table hidden enable row level security, force row level security
create function f(int) returns int language plpgsql immutable as $$ begin if exists (select from public.hidden) then raise 'sees a hidden row'; end if; return $1; end $$
create table t (id int primary key, n int); insert into t values (1, 1), (3, 3)
K: alter table t set (distribute_by = id, partitions = 2)
create unique index on t (f(n))
