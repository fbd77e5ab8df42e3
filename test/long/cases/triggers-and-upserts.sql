-- case: upsert-twice-after-suppressed-update
create table t (id int primary key, v int); insert into t values (1, 1)
create function f() returns trigger language plpgsql as $$ begin if new is not distinct from old then return null; end if; return new; end $$; create trigger f before update on t for each row execute function f()
insert into t values (1, 1), (1, 1), (2, 2) on conflict (id) do update set v = excluded.v
select * from t

-- case: upsert-cascade-beside-other-with-query
create table p (id int primary key, code int unique); create table c (code int references p (code) on update cascade, n int, v int, primary key (code, n)); insert into p values (1, 10); insert into c values (10, 1, 0)
with u as (insert into p values (1, 20) on conflict (id) do update set code = excluded.code returning id) update c set v = v + 1 from u where c.n = u.id
select * from c

-- case: upsert-function-sees-early-cascade
create table p (id int primary key, code int unique); create table c (id int primary key, code int references p (code) on update cascade); create table seen (id int, code int); insert into p values (1, 10); insert into c values (1, 10)
create function f() returns trigger language plpgsql as $$ begin insert into seen select new.id, code from c; return new; end $$; create trigger f before insert on p for each row execute function f()
insert into p values (1, 20), (2, 30) on conflict (id) do update set code = excluded.code
select * from seen

-- case: trigger-rewrites-later-row-with-same-values
create table t (id int primary key, v int); insert into t values (1, 1), (2, 2)
create function f() returns trigger language plpgsql as $$ begin if old.id = 1 then delete from t where id = 2; insert into t values (2, 2); end if; return old; end $$; create trigger f before delete on t for each row execute function f()
delete from t
select * from t order by id

-- case: drop-table-loses-pending-trigger
create table stage (id int); create table target (id int)
create function f() returns trigger language plpgsql as $$ begin insert into target values (new.id); return null; end $$; create constraint trigger f after insert on stage deferrable initially deferred for each row execute function f()
begin; insert into stage values (1)
drop table stage
commit
select * from stage

-- case: deferred-triggers-of-temporary-table-come-first
create table t (id int); create table audit (v text); insert into audit values ('')
create function f() returns trigger language plpgsql as $$ begin update audit set v = v || new.id; return null; end $$; create constraint trigger a after insert on t deferrable initially deferred for each row execute function f()
create temp table x (id int)
create constraint trigger b after insert on x deferrable initially deferred for each row execute function f()
begin; insert into t values (1); insert into x values (2); commit
select * from audit

-- case: immediate-exclusion-accepts-swap
create table t (id int primary key, r int4range, exclude using gist (r with &&)); insert into t values (1, '[1,5)'), (2, '[5,9)')
update t set r = case id when 1 then int4range(5, 9) else int4range(1, 5) end
select * from t order by id

-- case: alter-table-with-pending-trigger
create table t (id int primary key, v int); create table audit (id int); create function f() returns trigger language plpgsql as $$ begin insert into audit values (new.id); return null; end $$; create constraint trigger f after insert on t initially deferred for each row execute function f()
begin; insert into t values (1, 1); alter table t disable trigger f
commit
insert into t values (2, 2)
select * from audit

-- case: upsert-of-row-changed-by-insert-trigger
create table address (id int primary key, person int, main bool, street text); insert into address values (1, 1, true, 'old')
create function f() returns trigger language plpgsql as $$ begin update address set main = false where person = new.person and main; return new; end $$; create trigger f before insert on address for each row execute function f()
insert into address values (1, 1, true, 'new') on conflict (id) do update set street = excluded.street
select * from address

-- case: upsert-reads-sequence-ahead-beside-stable-function
create function tenant() returns int language plpgsql stable as $$ begin return 7; end $$; create table t (id serial, k int primary key, tenant int default tenant())
insert into t (k) values (1), (2), (3) on conflict (k) do update set tenant = excluded.tenant returning k, id = currval('t_id_seq')

-- case: after-trigger-loses-tableoid
create table t (id int primary key, n int); create table audit (what text, source text)
create function f() returns trigger language plpgsql as $$ begin insert into audit values (tg_when || tg_op, case when tg_op = 'INSERT' then new.tableoid else old.tableoid end::regclass::text); return coalesce(new, old); end $$; create trigger a after insert or update or delete on t for each row execute function f(); create trigger b before update or delete on t for each row execute function f()
insert into t values (1, 1); update t set n = 2; insert into t values (1, 3) on conflict (id) do update set n = 3; delete from t
select * from audit

-- case: check-of-partition-misses-rows-in-batch
create table seat (id int, room int, primary key (id, room)) partition by list (room); create table seat1 partition of seat for values in (1)
create function taken(int) returns bigint language plpgsql as $$ begin return (select count(*) from seat where room = $1); end $$; alter table seat1 add check (taken(room) < 2)
insert into seat values (1, 1), (2, 1), (3, 1) on conflict do nothing
select * from seat

-- case: volatile-check-misses-rows-of-upsert-in-partition
create table seat (id int, room int, n int, primary key (id, room)) partition by list (room); create table seat1 partition of seat for values in (1); create table seat2 partition of seat for values in (2)
create function taken() returns bigint language plpgsql as $$ begin return (select count(*) from seat); end $$; alter table seat2 add check (taken() < 2)
insert into seat values (1, 1, 0), (2, 1, 0), (3, 2, 0) on conflict (id, room) do update set n = 1
select * from seat

-- case: with-changes-table-that-trigger-has-changed
create table counter (name varchar(10) primary key, n int); create table sale (id int primary key, number int); insert into counter values ('sale', 0), ('stock', 9)
create function f() returns trigger language plpgsql as $$ begin update counter set n = n + 1 where name = 'sale' returning n into new.number; return new; end $$; create trigger f before insert on sale for each row execute function f()
with taken as (update counter set n = n - 1 where name = 'stock') insert into sale values (1) returning *
select * from counter

-- case: delete-in-with-misses-change-of-trigger
create table cart (id int primary key, n int); create table sale (id int primary key); insert into cart values (1, 0)
create function f() returns trigger language plpgsql as $$ begin update cart set n = n + 1 where id = new.id; return new; end $$; create trigger f before insert on sale for each row execute function f()
with gone as (delete from cart where id::text ~ '1') insert into sale values (1)
select * from cart

-- case: failed-sql-function-keeps-no-rows
create table t (id int primary key); create function f() returns int language sql as 'insert into t select 10 / g from generate_series(-2, 0) g returning id'
do $$ declare n int; begin begin n = f(); exception when division_by_zero then null; end; insert into t values (1); end $$
select * from t

-- case: check-of-later-partition-sees-batch
create table seat (id int, room int, primary key (id, room)) partition by list (room); create table seat1 partition of seat for values in (1); create table seat2 partition of seat for values in (2)
create function taken() returns bigint language plpgsql as $$ begin return (select count(*) from seat); end $$; alter table seat2 add check (taken() = id - 1)
insert into seat values (1, 1), (2, 1), (3, 2), (4, 1), (5, 2) on conflict do nothing

-- case: upsert-moves-onto-a-later-proposal
create table t (id int primary key, n int)
K: alter table t set (distribute_by = id, partitions = 2)
insert into t values (1, 0)
insert into t values (1, 3), (3, 3), (5, 5) on conflict (id) do update set id = excluded.n
select * from t order by id

-- case: transition-trigger-of-another-event
create table t (gone int, id int primary key, n int); alter table t drop gone; insert into t values (1, 1)
K: alter table t set (distribute_by = id, partitions = 2)
create function see() returns trigger language plpgsql as $$ begin return null; end $$
create trigger a after insert on t referencing new table as fresh for each row execute function see()
K: update t_p0 set n = n + (random() * 0)::int

-- case: row-moved-by-trigger-is-updated-once
create table t (id int, k int, n int, primary key (id, k)) partition by list (k)
create table t1 partition of t for values in (1); create table t2 partition of t for values in (2)
create function f() returns trigger language plpgsql as $$ begin new.k := 2; return new; end $$
create trigger f before update on t1 for each row execute function f()
insert into t values (1, 1, 0), (2, 2, 0)
update t set n = n + 1
select * from t order by id
