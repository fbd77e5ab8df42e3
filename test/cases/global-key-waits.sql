-- Sessions that write the same values of a global key. With two partitions, the tenants 1 and 2 share one, and 3 and 4 the other.

-- case: a-waiting-insert-does-not-hold-its-value
create table account (id int primary key, tenant int, email text unique)
K: alter table account set (distribute_by = tenant, partitions = 2)
begin; insert into account values (1, 1, 'a')
B: insert into account values (2, 3, 'a'), (3, 4, 'b'), (4, 1, 'c')
delete from account where id = 1; insert into account values (5, 2, 'a') -- at once
update account set tenant = 3 where id = 5 -- at once
commit
table account
begin; insert into account values (6, 1, 'd')
B: begin; insert into account values (10, 3, 'x'); insert into account values (7, 3, 'd'), (8, 4, 'e'), (9, 1, 'f') returning *
update account set email = 'g' where id = 6; commit
B: commit
table account

-- case: a-waiting-update-holds-its-row-and-not-its-value
create table account (id int primary key, tenant int, email text unique); insert into account values (2, 3, 'b'), (3, 4, 'c')
K: alter table account set (distribute_by = tenant, partitions = 2)
begin; insert into account values (1, 1, 'a')
B: update account set email = 'a' where id = 2 returning *
select id from account where id > 1 for update skip locked
update account set email = 'x' where id = 1; update account set email = 'a' where id = 1 -- at once
rollback
B: table account

-- case: a-lock-of-the-duplicate-is-no-reason-to-wait
create table account (id int primary key, tenant int, email text unique); insert into account values (1, 1, 'a'), (2, 3, 'b')
K: alter table account set (distribute_by = tenant, partitions = 2)
begin; select id from account where id = 1 for update
B: insert into account values (1, 3, 'x') -- at once
B: insert into account values (1, 3, 'x'), (5, 3, 'y') -- at once
B: insert into account values (4, 3, 'a'), (5, 3, 'y') -- at once
B: update account set email = 'a' where id = 2 -- at once
B: insert into account values (1, 3, 'x') on conflict do nothing -- at once
commit

-- case: a-skipped-row-leaves-no-lock
create table account (id int primary key, tenant int, code int unique, n int); insert into account values (1, 1, 1, 0)
K: alter table account set (distribute_by = tenant, partitions = 2)
begin; insert into account values (7, 1, 7, 0); insert into account values (1, 3, 2, 0), (2, 3, 1, 0) on conflict do nothing
B: update account set n = 1 where id = 1 -- at once
commit
begin isolation level repeatable read; insert into account values (1, 3, 2, 0), (2, 3, 1, 0) on conflict do nothing
B: update account set n = 2 where id = 1 -- at once
insert into account values (2, 3, 1, 0) on conflict do nothing
rollback

-- case: other-values-in-a-tiny-partition
create table tag (id int primary key, tenant int, code int unique, name text, place int unique deferrable); create unique index on tag (lower(name))
K: alter table tag set (distribute_by = tenant, partitions = 2)
begin; insert into tag values (100, 1, 100, 'x', 100), (101, 3, 101, 'y', 101)
B: insert into tag select i, i % 4, i, 'n' || i, i from generate_series(1, 12) i -- at once
B: insert into tag values (20, 1, 20, 'p', 20) -- at once
B: insert into tag values (30, 1, 3, 'q', 30), (31, 1, 31, 'r', 31), (32, 1, 32, 's', 32) -- at once
commit

-- case: a-waiting-statement-keeps-what-its-triggers-have-written
create table account (id int primary key, tenant int); create table trail (id int)
K: alter table account set (distribute_by = tenant, partitions = 2)
create function trace() returns trigger language plpgsql as 'begin insert into trail values (new.id); return new; end'
create trigger trace before insert on account for each row execute function trace()
begin; insert into account values (3, 1)
B: insert into account values (1, 1), (2, 3), (3, 3), (4, 1)
rollback
B: table account; table trail

-- case: a-waiting-insert-keeps-the-lock-of-its-parent
create table team (id int primary key); create table account (id int primary key, team int references team); insert into team values (1), (3)
K: alter table team set (distribute_by = id, partitions = 2); alter table account set (distribute_by = team, partitions = 2)
begin; insert into account values (1, 1)
B: begin; insert into account values (1, 3), (2, 3)
rollback
B: select 1
delete from team where id = 3
B: commit
table account

-- case: ddl-and-rollback-after-a-wait
create table account (code int unique, tenant int); insert into account values (5, 3), (6, 1)
K: alter table account set (distribute_by = tenant, partitions = 2)
begin; insert into account values (1, 1)
B: begin; savepoint s; insert into account values (1, 3), (2, 1)
rollback
B: alter table account add n int; table account
B: rollback to s; commit; table account

-- case: a-move-waits-with-a-snapshot
create table account (id int primary key, tenant int, code int unique); insert into account values (2, 1, 2), (3, 3, 3)
K: alter table account set (distribute_by = tenant, partitions = 2)
begin; insert into account values (1, 1, 12)
B: begin isolation level repeatable read; update account set tenant = 4 - tenant, code = code + 10 returning *
rollback
B: table account; commit; table account

-- case: a-serializable-duplicate-waits-for-no-writer-of-what-was-read
create table account (id int primary key, code int unique); create table note (id int primary key, n int); insert into account values (1, 1); insert into note values (1, 0)
K: alter table account set (distribute_by = id, partitions = 4)
begin; insert into note values (2, 0); update note set n = 1 where id = 1
B: begin isolation level serializable; select * from note; savepoint s
B: insert into account values (6, 1) -- at once
B: rollback to s
B: insert into account values (5, 7), (6, 7) -- at once
B: rollback to s; insert into account values (6, 6)
B: commit -- at once
rollback
table account

-- case: a-serializable-duplicate-that-was-seen-free-is-a-conflict
create table account (id int primary key, code int unique); insert into account values (2, 2)
K: alter table account set (distribute_by = id, partitions = 4)
B: begin isolation level serializable; select * from account where code = 1
begin isolation level serializable; select * from account where code = 1; insert into account values (1, 1); commit
B: insert into account values (6, 1)
B: rollback; table account

-- case: serializable-duplicate-after-an-unrelated-change-beside-a-join
create table t (id int primary key, code int unique); create table a (id int primary key, b int); create table b (id int primary key, n int); insert into t values (1, 1); insert into a values (1, 1), (2, 2); insert into b values (1, 0), (2, 0)
K: alter table t set (distribute_by = id, partitions = 2)
B: begin isolation level serializable; select b.n from a join b on b.id = a.b where a.id = 1; select n from b where id + 1 = 2
update b set n = 1 where id = 2
B: insert into t values (3, 1)
B: rollback

-- case: serializable-commit-after-a-caught-duplicate-and-an-unrelated-change
create table t (id int primary key, code int unique); create table a (id int primary key, b int); create table b (id int primary key, n int); insert into t values (1, 1); insert into a values (1, 1), (2, 2); insert into b values (1, 0), (2, 0)
K: alter table t set (distribute_by = id, partitions = 2)
B: begin isolation level serializable; select b.n from a join b on b.id = a.b where a.id = 1; select n from b where id + 1 = 2; savepoint s
B: insert into t values (3, 1)
B: rollback to s; insert into t values (3, 3)
update b set n = 1 where id = 2
B: commit
table t
