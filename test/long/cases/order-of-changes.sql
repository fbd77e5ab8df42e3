-- case: moved-row-in-transition-table
create table t (k int, v text) partition by list (k); create table t1 partition of t for values in (1); create table t2 partition of t for values in (2); create table audit (v text); insert into t values (1, 'plain')
create function f() returns trigger language plpgsql as $$ begin new.v = 'masked'; return new; end $$; create trigger f before insert on t2 for each row execute function f()
create function g() returns trigger language plpgsql as $$ begin insert into audit select v from n; return null; end $$; create trigger g after update on t referencing new table as n for each statement execute function g()
update t set k = 2
select * from audit

-- case: do-nothing-check-function-misses-batch
create table seat (id int primary key, room int)
create function taken(r int) returns bigint language plpgsql as $$ begin return (select count(*) from seat where room = r); end $$
alter table seat add check (taken(room) < 2)
insert into seat values (1, 1), (2, 1), (3, 1), (4, 1) on conflict do nothing
select count(*) from seat

-- case: do-nothing-key-name-is-suffix-of-another
create table t (id int primary key, a int constraint code unique, b int constraint "legacy.code" unique); insert into t values (1, 1, 1)
insert into t values (2, 2, 1) on conflict (a) do nothing

-- case: upsert-reaches-renamed-row-twice
create table t (k int unique, n int); insert into t values (1, 0)
create function f() returns trigger language plpgsql as $$ begin return new; end $$; create trigger f before update on t for each row execute function f()
insert into t values (1, 0), (2, 0) on conflict (k) do update set k = t.k + 1, n = t.n + 1
select * from t

-- case: upsert-reads-sequence-ahead
create sequence s; create table t (k int primary key, version bigint default nextval('s')); insert into t values (1, 0), (2, 0)
insert into t (k) values (1), (2), (3) on conflict (k) do update set version = currval('s') returning k, version, lastval()
select * from t order by k

-- case: upsert-check-with-tableoid
create table t (id int primary key, v int, known bool generated always as (tableoid <> 0 and v > 0) stored); insert into t values (1, 1)
insert into t values (1, 2) on conflict (id) do update set v = excluded.v
select * from t

-- case: truncate-with-pending-trigger
create table t (id int primary key); insert into t values (1)
create function f() returns trigger language plpgsql as $$ begin return null; end $$; create constraint trigger f after insert on t deferrable initially deferred for each row execute function f()
begin; insert into t values (2)
truncate t
commit
select * from t

-- case: drop-table-loses-pending-trigger
create table stage (id int); create table target (id int)
create function f() returns trigger language plpgsql as $$ begin insert into target values (new.id); return null; end $$; create constraint trigger f after insert on stage deferrable initially deferred for each row execute function f()
do $$ begin insert into stage values (1); drop table stage; end $$
select * from stage

-- case: set-constraints-fires-in-order-of-names
create table t (id int primary key); create table audit (v text); insert into audit values ('')
create function f() returns trigger language plpgsql as $$ begin update audit set v = v || tg_name || new.id; return null; end $$
create constraint trigger a after insert on t deferrable initially deferred for each row execute function f(); create constraint trigger b after insert on t deferrable initially deferred for each row execute function f()
begin; insert into t values (1), (2); set constraints b, a immediate; commit
select * from audit

-- case: set-default-is-not-deferred
create table p (id int primary key); create table c (id int primary key, p int default 0 references p on delete set default deferrable initially deferred); insert into p values (0); insert into c values (1, 0)
begin
delete from p
insert into p values (0)
commit
