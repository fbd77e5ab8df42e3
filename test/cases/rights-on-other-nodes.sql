-- case: second-statement-has-no-lent-rights
create table t (id int primary key)
K: do $r$ begin execute $q$set standard_conforming_strings = off; comment on table t is 'a\''; comment on schema pg_catalog is $$changed$$; --'$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
reset standard_conforming_strings
B: select obj_description('pg_catalog'::regnamespace, 'pg_namespace')

-- case: skipped-drop-of-function-of-another-role
create table t (id int primary key)
create function f(t) returns int language sql as 'select 1'
create role log_clerk; grant log_clerk to current_user
set role log_clerk
create temp table t (id int)
K: do $r$ begin execute $q$drop function if exists f(t)$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
drop table t
reset role
B: select count(*) from pg_proc where proname = 'f'

-- case: column-type-of-temporary-table
create table t (id int primary key); create function f(int) returns int language sql as 'select 1'
create temp table t (id text)
K: do $r$ begin execute $q$create or replace function f(t.id%type) returns int language sql as 'select 2'$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
B: select f(0)
