-- case: swapped-schemas-swap-values
create function arrives(t name, n int) returns bool language plpgsql as $$ begin while clock_timestamp() < statement_timestamp() + interval '20 s' loop if (select count(*) from pg_stats where tablename = t) >= n then return true; end if; end loop; return false; end $$
create role clerk; grant clerk to current_user; create schema live; create schema fresh; grant usage on schema fresh to clerk
create table live.t (id int primary key, a text); create table fresh.t (id int primary key, a text); create table m1 as select 1 as n; create table m2 as select 1 as n
K: alter table live.t set (distribute_by = id, partitions = 2)
K: alter table fresh.t set (distribute_by = id, partitions = 2)
insert into live.t select g, 'hidden' from generate_series(1, 20) g; insert into fresh.t select g, 'shown' from generate_series(1, 20) g; grant select on fresh.t to clerk
B: analyze live.t, fresh.t
select arrives('t', 4)
B: begin; alter schema live rename to former; alter schema fresh rename to live; commit
B: analyze m1
select arrives('m1', 1)
B: analyze m2
select arrives('m2', 1)
set role clerk; select schemaname, most_common_vals::text from pg_stats where tablename = 't' and attname = 'a'

-- case: erased-values-come-back
create function arrives(t name, n int) returns bool language plpgsql as $$ begin while clock_timestamp() < statement_timestamp() + interval '20 s' loop if (select count(*) from pg_stats where tablename = t) >= n then return true; end if; end loop; return false; end $$
create table t (id int primary key, mail text); insert into t select g, 'real@example.org' from generate_series(1, 20) g; create table m1 as select 1 as n; create table m2 as select 1 as n; create table m3 as select 1 as n
K: begin; analyze t (id)
B: analyze t, m1
select arrives('m1', 1)
K: rollback; begin; lock table t
alter table t alter mail type text using 'erased'
K: commit
B: analyze m2
select arrives('m2', 1)
B: analyze m3
select arrives('m3', 1)
select count(*) from pg_stats where tablename = 't' and most_common_vals::text like '%real%'

-- case: columns-analyzed-on-two-nodes
create function arrives(t name, n int) returns bool language plpgsql as $$ begin while clock_timestamp() < statement_timestamp() + interval '20 s' loop if (select count(*) from pg_stats where tablename = t) >= n then return true; end if; end loop; return false; end $$
create table t (a int, b int); insert into t select 1, 2 from generate_series(1, 20)
analyze t (a)
B: analyze t (b)
select arrives('t', 2)
B: select arrives('t', 2)

-- case: rename-discards-unloaded-statistics
create function arrives(t name, n int) returns bool language plpgsql as $$ begin while clock_timestamp() < statement_timestamp() + interval '20 s' loop if (select count(*) from pg_stats where tablename = t) >= n then return true; end if; end loop; return false; end $$
create table t (a int, b int); insert into t select 1, 2 from generate_series(1, 20); create table m as select 1 as n
K: begin; analyze t (a)
B: analyze t, m
select arrives('m', 1)
K: rollback; begin; lock table t
alter table t rename b to c
K: commit
select arrives('t', 2)

-- case: domain-check-needs-search-path
create function arrives(t name, n int) returns bool language plpgsql as $$ begin while clock_timestamp() < statement_timestamp() + interval '20 s' loop if (select count(*) from pg_stats where tablename = t) >= n then return true; end if; end loop; return false; end $$
create function longest() returns int language sql immutable as 'select 10'; create function fits(v text) returns bool language plpgsql immutable as $$ begin return length(v) <= longest(); end $$
create domain code as text check (fits(value)); create table t (id int primary key, c code); insert into t select g, 'a' from generate_series(1, 20) g
B: analyze t
select arrives('t', 2)

-- case: domain-check-is-not-valid
create function arrives(t name, n int) returns bool language plpgsql as $$ begin while clock_timestamp() < statement_timestamp() + interval '20 s' loop if (select count(*) from pg_stats where tablename = t) >= n then return true; end if; end loop; return false; end $$
create domain amount as int; create table t (id int primary key, n amount); insert into t select g, -1 from generate_series(1, 20) g
alter domain amount add check (value >= 0) not valid
B: analyze t
select arrives('t', 2)

-- case: cancel-the-owner-of-a-table-lock
create table t (id int primary key)
B: begin; lock table t
select pg_cancel_backend(pid) from pg_locks where database = (select oid from pg_database where datname = current_database()) and relation = 't'::regclass and mode = 'AccessExclusiveLock'
B: rollback

-- case: statement-replaced-by-rule
create table soft (id int primary key, gone bool); insert into soft values (1, false); create rule keep as on delete to soft do instead update soft set gone = true where id = old.id
delete from soft where id = 1
K: do $$ begin assert (select sum(calls) from kluster.statements() where database = current_database() and query like 'delete from soft%') >= 1; end $$

-- case: error-is-shown-to-previous-role
create role ann; create role bob; grant ann, bob to current_user
set role ann
select set_config('role', 'bob', false)
select 'value of bob'::int
set role ann
K: do $$ begin assert not exists (select from kluster.statements() where database = current_database() and last_error like '%value of bob%'); end $$

-- case: password-in-arguments-of-execute
prepare q(text, int) as select $1 as setting, $2 as pin
execute q('password', 'example-1234')
K: do $$ begin assert not exists (select from kluster.statements() where database = current_database() and last_error like '%example-1234%'); end $$

-- case: drop-role-is-rolled-back
create role clerk; grant clerk to current_user
set role clerk
select 'kept error'::int
reset role
begin; drop role clerk; rollback
K: do $$ begin assert exists (select from kluster.statements() where database = current_database() and last_error like '%kept error%'); end $$

-- case: many-skipped-roles-erase-all-examples
select 'lasting error'::int
do $$ begin execute 'drop role if exists ' || (select string_agg('r3_absent_' || g, ', ') from generate_series(1, 70) g); end $$
K: do $$ begin assert exists (select from kluster.statements() where database = current_database() and last_error like '%lasting error%'); end $$
