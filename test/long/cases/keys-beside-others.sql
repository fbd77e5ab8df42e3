-- case: deferred-key-locks-at-the-commit
create table p (id int primary key); create table c (p int references p initially deferred); insert into p values (1), (2)
begin; insert into c values (2); insert into c values (1)
B: delete from p where id = 1 -- at once
commit
begin; delete from p; insert into c values (2); insert into p values (2); commit
begin; insert into c values (2); insert into c values (7); alter table p rename id to key; insert into p values (7); commit
table c

-- case: uncommitted-parent-is-missing
create table p (id int primary key, code text unique); create table c (p int references p, code text references p (code))
begin; insert into p values (1, 'a')
B: insert into c values (1, null) -- at once
B: insert into c values (null, 'a') -- at once
commit
begin; insert into c values (1, 'a')
B: update p set code = 'a' where code = 'a' -- at once
B: update p set code = 'b'
commit

-- case: locked-parent-is-checked-again-after-own-changes
create table p (id int primary key); create table c (p int references p on delete cascade on update cascade); insert into p values (1)
insert into c values (1); delete from p; insert into c values (1)
insert into c values (1); update p set id = 2; insert into c values (1)
insert into c values (1); truncate p, c; insert into c values (1)
with gone as (delete from p) insert into c values (1)
begin; savepoint s; insert into p values (5); insert into c values (5); rollback to s; insert into c values (5)
rollback
delete from p; insert into p values (1); insert into c values (1); delete from p; table c
insert into p values (1); insert into c values (1)
B: delete from p
insert into c values (1)

-- case: mapper-assigns-all-columns
create table p (org int, id int, code text unique, n int, m int, primary key (org, id)); insert into p values (1, 1, 'a'), (1, 2, 'b'), (2, 3, 'c')
create table c (id int primary key, org int, p int, code text references p (code) on update cascade, n int, foreign key (org, p) references p); insert into c values (1, 1, 1, 'a', 0)
begin; select id from p for update
B: update c set p = 1, code = 'a', n = 1 where id = 1 -- at once
B: update c set p = 2, code = null, n = n + 1 where id = 1
commit
update c set p = 3, code = null, n = 3 where id = 1
update c set p = 3, code = null, n = 3 where id = 2
update c set p = 2, code = 'a', n = n + 1 where id = 1
update p set code = 'z', n = 1, m = 1 where org = 1 and id = 1
update p set id = 9, n = 1, m = 1 where code = 'b'
begin isolation level repeatable read; update c set p = 3, code = null, n = 3 where id = 1
rollback
begin; update c set p = 1 where id = 1; delete from p where id = 2
B: update c set p = 2, code = 'z', n = 0 where id = 1
commit
table c

-- case: keys-and-snapshots
create table p (id int primary key, n int); create table c (p int references p on delete cascade); insert into p values (1), (2), (3)
begin isolation level repeatable read; table p
B: update p set n = 1 where id = 1; delete from p where id = 2; insert into p values (4); insert into c values (3)
insert into c values (1); savepoint s
insert into c values (4)
rollback to s; insert into c values (2)
rollback to s; delete from p where id = 3
rollback

-- case: composite-cascades-over-partitions
create table p (org text, id int, primary key (org, id)); create table c (id bigint, org varchar(5), foreign key (id, org) references p (id, org) on delete cascade); create table d (n int, org text, id int, foreign key (org, id) references p on delete set null (id))
K: alter table p set (distribute_by = org, partitions = 3)
K: alter table c set (distribute_by = id, partitions = 2)
K: alter table d set (distribute_by = n, partitions = 2)
insert into p select g % 7, g / 7 from generate_series(1, 2500) g; insert into c select id, org from p; insert into d select id, org, id from p where id % 2 = 0
insert into c select id + 1, org from p
delete from p where org = '1' and id = 2
delete from p where id % 5 > 0
select (select count(*) from c), (select count(id) from d)

-- case: only-superusers-switch-keys
create table p (id int primary key); create table c (p int references p); create table alone (n int)
alter table p disable trigger all
alter table c enable trigger all
alter table alone disable trigger all

-- case: many-new-keys-cascade
create table p (id int primary key, code varchar(9) unique); create table c (p bigint references p on update cascade, n int, primary key (p, n)); create table d (p bigint, n int, foreign key (p, n) references c on update cascade); create table e (code text references p (code) on update cascade, was int)
insert into p select g, g from generate_series(1, 9) g; insert into c select id, n from p, generate_series(1, 2) n; insert into d table c; insert into e select code, id from p
update p set id = id - 1
update p set id = 100 - id, code = nullif(code, '5') || 'x'
table c; table d; table e

-- case: withdrawn-value-in-snapshot
create table p (id int primary key); create table c (id int primary key, p int references p initially deferred); insert into p values (1), (2)
begin isolation level repeatable read; insert into c values (1, 2); update c set p = 1
B: delete from p where id = 2
commit
table c

-- case: withdrawn-value-waits-at-commit
create table p (id int primary key); create table c (id int primary key, p int references p initially deferred); insert into p values (1), (2)
B: begin; select * from p where id = 2 for update
begin; insert into c values (1, 2); delete from c
commit -- at once
B: commit

-- case: append-only-child
create table p (id int primary key); create table c (id int primary key, p int references p); insert into p values (1)
revoke update, delete on c from current_user
insert into c values (1, 1)
insert into c values (1, 9) on conflict do nothing
insert into c values (2, 9)

-- case: probe-before-collected-delete
create table p (id int primary key); create table c (p int references p on delete cascade initially deferred); insert into p values (1)
create function f() returns int language plpgsql as $$ begin set constraints all immediate; return 1; end $$
begin; insert into c values (1); delete from c
delete from p returning f()
insert into c values (1)
commit
select (select count(*) from p), (select count(*) from c)

-- case: riding-lock-after-ddl
K: set kluster.default_shard = 1
create table p (id int primary key) partition by range (id); create table p1 partition of p default; create table c (p int references p); insert into p values (1)
begin; insert into c values (1); alter table c add n int
B: delete from p
insert into c values (1, 1)
commit
table c

-- case: probe-becomes-exclusive-table-lock
K: set kluster.default_shard = 1
create table p (id int primary key); create table c (p int references p); create table d (p int references p); insert into p values (1), (2)
begin; insert into c select 1 from generate_series(1, 200); alter table c add n int
B: insert into d values (2) -- at once
commit

-- case: replaced-parent
create table p (id int primary key); create table c (p int references p); insert into p values (1)
begin; delete from p; insert into p values (1)
B: insert into c values (1)
commit
table c

-- case: early-trigger-makes-parent
create table p (id int primary key); create table c (p int references p)
create function f() returns trigger language plpgsql as $$ begin insert into p values (new.p) on conflict do nothing; return null; end $$
create trigger "AddParent" after insert or update on c for each row execute function f()
insert into p values (1); insert into c values (1)
update c set p = 2
insert into c values (3)
table c

-- case: trigger-of-first-row-makes-next-parent
create table p (id int primary key); create table c (p int references p); insert into p values (1)
create function f() returns trigger language plpgsql as $$ begin insert into p values (new.p + 1); return null; end $$
create trigger t after insert on c for each row execute function f()
insert into c values (1), (2)
table p

