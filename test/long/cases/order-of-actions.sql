-- case: batched-set-null-before-cascade
create table p (id int primary key); create table c (id int primary key, a bigint references p on delete set null, b bigint references p on delete cascade, check (a is not null or b is null)); insert into p select generate_series(1, 150); insert into c values (1, 2, 1)
delete from p
select count(*) from p

-- case: no-action-after-cascade-for-many-rows
create table person (id int primary key); create table doc (id int primary key, author bigint references person, owner bigint references person on delete cascade); insert into person select generate_series(1, 150); insert into doc values (1, 1, 1)
delete from person
select * from doc

-- case: check-in-turn-before-trigger-of-parent
create table account (id int primary key); create table post (id int primary key, account bigint references account on delete cascade); create table pin (account int, post bigint references post)
create function f() returns trigger language plpgsql as $$ begin delete from pin where account = old.id; return null; end $$; create trigger f after delete on account for each row execute function f()
insert into account values (1); insert into post values (1, 1); insert into pin values (1, 1)
delete from account
select count(*) from post

-- case: truncate-with-pending-foreign-key
create table p (id int primary key); create table c (id int primary key, p int references p initially deferred); insert into p values (1); insert into c values (1, 1)
begin; insert into c values (2, 2); truncate c
commit
select * from c

-- case: cascade-has-no-trigger-depth
create table invoice (id int primary key); create table line (id int primary key, invoice int references invoice on delete cascade); insert into invoice values (1), (2); insert into line values (1, 1), (2, 2)
create function f() returns trigger language plpgsql as $$ begin if pg_trigger_depth() = 1 then return null; end if; return old; end $$; create trigger only_by_cascade before delete on line for each row execute function f()
delete from line where id = 2
delete from invoice where id = 1
B: select * from line

-- case: cascade-passes-condition-on-trigger-depth
create table person (id int primary key); create table doc (id int primary key, editor bigint references person on delete set null on update cascade); create table audit (name text, id int, depth int); insert into person values (1), (2); insert into doc values (1, 1), (2, 2)
create function f() returns trigger language plpgsql as $$ begin insert into audit values (tg_name, new.id, pg_trigger_depth()); return null; end $$; create trigger by_user after update on doc for each row when (pg_trigger_depth() = 0) execute function f(); create trigger by_all after update on doc for each row execute function f()
delete from person where id = 1
update person set id = 3
select * from audit

-- case: before-trigger-defers-foreign-key
create table account (id int primary key); create table login (id int primary key, account int constraint login_account references account deferrable)
create function f() returns trigger language plpgsql as $$ begin set constraints login_account deferred; return new; end $$; create trigger f before insert on login for each row execute function f()
begin; insert into login values (1, 1); insert into account values (1)
commit
select * from login

-- case: cut-message-names-other-key
create schema tenant_0123456789abcdef0123; set search_path = tenant_0123456789abcdef0123; create table person (id int primary key); insert into person values (1)
create table procurement_purchaseorderapprovalworkflowstepassignmenthistory (id int primary key, responsible_organisational_unit_representative_before_id int constraint a references person, responsible_organisational_unit_representative_after_id int constraint b references person initially deferred, responsible_organisational_unit_representative_deputy_id int constraint c references person)
begin; insert into procurement_purchaseorderapprovalworkflowstepassignmenthistory values (1, 1, 2, 1); insert into person values (2)
commit
create function f() returns text language plpgsql as $$ declare n text; begin insert into procurement_purchaseorderapprovalworkflowstepassignmenthistory values (2, 1, 1, 9); return null; exception when foreign_key_violation then get stacked diagnostics n = constraint_name; return n; end $$
select f()

-- case: mapper-assigns-unchanged-key-beside-deferred-one
create table image (id int primary key); create table product (id int primary key, sku int unique, image int references image initially deferred); create table stock (sku int references product (sku) on update cascade); insert into product values (1, 10, null); insert into stock values (10)
begin; update product set sku = 10, image = 5 where id = 1; insert into image values (5)
commit
select * from product

-- case: snapshot-after-commit-in-procedure
create table t (id int primary key); create table log (n bigint); select pg_advisory_lock(1)
B: do $$ begin commit; set transaction isolation level repeatable read; perform pg_advisory_xact_lock(1); insert into log select count(*) from t; end $$
insert into t values (1)
select pg_advisory_unlock(1)
B: select * from log

-- case: long-cascade-with-triggers-beyond-work-mem
create table t (id int primary key, up int references t on delete cascade, pad text); create table c (t bigint references t); create sequence s; insert into t select g, case when g > 300 then g - 300 end, repeat('x', 500) from generate_series(1, 900) g
create function f() returns trigger language plpgsql as $$ begin assert old.id = (nextval('s') + 1) / 2 and length(old.pad) = 500; return null; end $$; create trigger f after delete on t for each row execute function f(); create trigger "F" after delete on t for each row execute function f()
set work_mem = '64kB'
do $$ begin execute 'explain analyze delete from t where id <= 300'; end $$
select currval('s'), count(*) from t

-- case: update-cascade-diamond-with-shared-column
create table tenant (id int primary key); create table project (tenant int references tenant on update cascade, id int, primary key (tenant, id)); create table item (id int primary key, tenant int references tenant on update cascade, project int, foreign key (tenant, project) references project on update cascade)
insert into tenant values (1); insert into project values (1, 1); insert into item values (1, 1, 1)
update tenant set id = 2
select * from item

-- case: trigger-named-before-foreign-key-sees-children
create table p (id int primary key); create table c (id int primary key, p int references p on delete cascade); create table archive (id int); insert into p values (1); insert into c values (1, 1), (2, 1)
create function f() returns trigger language plpgsql as $$ begin insert into archive select id from c where p = old.id; return null; end $$; create trigger "ArchiveChildren" after delete on p for each row execute function f()
delete from p
select * from archive order by id

-- case: shard-checks-before-older-compute-cascade
create table person (id bigint primary key); create table doc (id int primary key, owner int references person on delete cascade, author bigint references person); insert into person values (1); insert into doc values (1, 1, 1)
delete from person where id = 1
select * from doc

-- case: shard-check-within-compute-cascade
create table tenant (id int primary key); create table project (id int primary key, tenant int references tenant on delete cascade); create table task (id int primary key, tenant int references tenant on delete cascade, project int references project)
K: alter table tenant set (distribute_by = id, partitions = 2)
insert into tenant values (1); insert into project values (1, 1); insert into task values (1, 1, 1)
delete from tenant where id = 1
select count(*) from task

-- case: action-of-shard-skips-checks-of-row
create table person (id int primary key); create table task (id int primary key, owner int references person on delete set null, hours int); insert into person values (1), (2); insert into task values (1, 1, -1), (2, 2, 5)
alter table task add constraint positive check (hours > 0) not valid
delete from person where id = 1
delete from task where id = 1
create function is_complete(task) returns bool language plpgsql immutable as $$ begin return $1.owner is not null; end $$; alter table task add check (is_complete(task))
delete from person where id = 2
select * from task

-- case: cascade-into-table-that-refers-to-itself
create table post (id int primary key); create table reply (id int primary key, post int references post on delete cascade, answers int references reply); insert into post values (1); insert into reply values (1, 1, null), (2, 1, 1), (3, 1, 2)
delete from post where id = 1
select * from reply

-- case: restrict-within-table-that-is-emptied
create table category (id int primary key, parent int references category on delete restrict on update restrict); insert into category values (1, null), (2, 1), (3, 2)
delete from category where id = 1
delete from category
select * from category

-- case: refused-truncate-loses-snapshot
create role clerk; grant clerk to current_user; create table t (id int primary key); create table u (id int primary key); grant select on t, u to clerk
set role clerk
begin isolation level repeatable read; select * from u
B: insert into t values (1)
savepoint s; truncate u
rollback to s
select * from t
commit; reset role

-- case: truncate-keeps-snapshot
create table t (id int primary key); create table u (id int primary key); insert into u values (1), (2)
begin isolation level repeatable read; select * from t
B: insert into t values (1); insert into u values (3)
truncate u; alter table u disable trigger user; insert into u select * from t; select * from u; alter table u enable row level security, owner to current_user; select * from t
insert into u values (4); commit
begin isolation level repeatable read; select 1
B: delete from u
truncate u; select * from u; commit
K: set kluster.small_table_rows = 0
begin isolation level serializable; select * from t; truncate t; insert into t values (9); select * from t; commit

-- case: alter-partitioned-with-pending-trigger
create table t(id int primary key, v int) partition by range (id); create table t1 partition of t for values from (0) to (10)
create function f() returns trigger language plpgsql as $$ begin return null; end $$
create constraint trigger f after insert on t1 initially deferred for each row execute function f()
begin; insert into t values (1, 1)
alter table t alter v set default 5
commit
select * from t

-- case: pending-check-for-unchanged-key
create table p(id int primary key); create table c(id int primary key, a int constraint fa references p initially deferred, b int constraint fb references p initially deferred); insert into p values (1); insert into c values (1, 1, 1)
begin; update c set a = 2, b = 1 where id = 1; insert into p values (2)
set constraints fa immediate; alter table c drop constraint fa
commit
select * from c

-- case: trigger-repairs-violation-of-outer-statement
create table o(id int primary key); create table p(id int primary key, o int references o); create table c(id int primary key, p int references p on update cascade)
insert into o values (1); insert into p values (1, 1), (2, 1); insert into c values (1, 1), (2, 2)
create function f() returns trigger language plpgsql as $$ begin insert into o values (new.o) on conflict do nothing; return null; end $$; create trigger f after update on p for each row execute function f()
update p set id = id + 10, o = 9
select * from p order by id
create or replace function f() returns trigger language plpgsql as $$ begin insert into o values (new.o + 1) on conflict do nothing; return null; end $$; insert into o values (5)
update p set id = id + 10, o = id + 4
select * from c join p on p.id = c.p order by 1

-- case: drop-key-with-pending-delete
create table p(id int primary key); create table c(id int primary key, p int); create index on c(p)
K: alter table p set (distribute_by = id, partitions = 2)
alter table c add constraint fk foreign key (p) references p initially deferred; insert into p values (1); insert into c values (1, 1)
begin; delete from p
alter table c drop constraint fk
commit
select * from p

-- case: cascade-keeps-order-between-parts
create table p (id int primary key, code int unique)
K: alter table p set (distribute_by = id, partitions = 2)
create table c (id int primary key, code int references p (code) on update cascade)
insert into p values (1, 10), (2, 20), (3, 30); insert into c values (1, 10), (2, 20), (3, 30)
insert into p values (1, 11), (3, 31), (2, 30) on conflict (id) do update set code = excluded.code
select * from c order by id

-- case: cascade-keeps-order-between-partitions
create table p (id int primary key) partition by range (id)
create table p1 partition of p for values from (0) to (100); create table p2 partition of p for values from (100) to (200)
create table c (id int primary key, p int references p on update cascade)
insert into p values (1), (2), (101); insert into c values (1, 1), (2, 2), (3, 101)
set enable_hashjoin = off; set enable_mergejoin = off
merge into p using (values (1, 11), (101, 111), (2, 101)) s (a, b) on p.id = s.a when matched then update set id = s.b when not matched then insert values (s.a)
select * from c order by id

-- case: cascaded-update-does-not-overtake-cascaded-delete
create table p (id int primary key) partition by range (id)
create table p1 partition of p for values from (0) to (100); create table p2 partition of p for values from (100) to (200)
create table c (id int primary key, p int references p on update cascade on delete cascade)
insert into p values (1), (2), (101); insert into c values (1, 1), (2, 2), (3, 101)
set enable_hashjoin = off; set enable_mergejoin = off
merge into p using (values (1, 11), (101, null), (2, 101)) s (a, b) on p.id = s.a when matched and s.b is null then delete when matched then update set id = s.b when not matched then insert values (s.a)
select * from c order by id

-- case: do-nothing-returning-keeps-order-after-a-skipped-row
create table t (id int primary key, u int unique); insert into t values (1, 0)
insert into t values (1, 10), (2, 10), (2, 20) on conflict do nothing returning *
select * from t order by id

-- case: self-reference-moves-with-after-trigger
create table t (id int primary key, parent int references t on update cascade)
K: alter table t set (distribute_by = id, partitions = 2)
create function f() returns trigger language plpgsql as $$ begin return null; end $$
create trigger f after update on t for each row execute function f()
insert into t values (1, 1)
update t set id = 3 where id = 1
select * from t
insert into t values (3, null) on conflict (id) do update set id = 2
update t set id = 5, parent = 9
select * from t

-- case: self-reference-moves-in-merge
create table t (id int primary key, parent int references t on update cascade)
K: alter table t set (distribute_by = id, partitions = 2)
insert into t values (1, 1)
merge into t using (values (1, 3)) s (a, b) on t.id = s.a when matched then update set id = s.b
select * from t

-- case: joint-set-null-meets-nulls-not-distinct
create table p (id int primary key)
create table c (id int primary key, a int references p on delete set null, b int references p on delete cascade, unique nulls not distinct (a))
insert into p values (1), (2); insert into c values (1, 1, 1), (2, 2, 2)
delete from p
select * from c order by id

-- case: joint-set-null-meets-generated-key
create table p (id int primary key)
create table c (id int primary key, a int references p on delete set null, b int references p on delete cascade, g int generated always as (coalesce(a, 0)) stored unique)
insert into p values (1), (2); insert into c values (1, 1, 1), (2, 2, 2)
delete from p
select * from c order by id
