-- case: drop-of-referenced-table-waits-for-ddl
create table above (id int primary key); create table below (id int references above)
B: begin; alter table below add more int
drop table above cascade
B: commit
insert into below values (1, 2)
B: select * from below

-- case: drop-of-referenced-table-keeps-swapped-columns
create table above (id int primary key); create table below (id int references above, a int, b int)
insert into below values (null, 1, 2)
B: begin; alter table below rename a to c; alter table below rename b to a; alter table below rename c to b
drop table above cascade
B: commit
select a, b from below

-- case: drop-of-indexed-function-waits-for-ddl
create function twice(int) returns int language sql immutable return $1 * 2
create table t (id int primary key, n int); create index on t (twice(n)); insert into t values (1, 1)
B: begin; alter table t add more int default 7
drop function twice cascade
B: commit
select * from t

-- case: change-of-type-waits-for-ddl-on-its-table
create type pair as (a int, b int); create table t of pair; insert into t values (1, 2)
B: begin; create unique index on t (a)
alter type pair add attribute c int cascade
B: commit
insert into t values (1, 3, 4)
select * from t

-- case: attach-leaves-ddl-on-another-partition-alone
create table t (id int, n int) partition by list (id); create table t1 partition of t for values in (1)
create table t2 (id int, n int); create table t3 (id int, n int); insert into t values (1, 1)
B: begin; create unique index on t1 (n); lock t2
alter table t attach partition t3 for values in (3) -- at once
alter table t attach partition t2 for values in (2)
B: commit
insert into t values (1, 1)
insert into t values (2, 1), (3, 1)

-- case: detach-waits-for-ddl-on-its-partition
create table t (id int, n int) partition by list (id); create table t1 partition of t for values in (1)
B: begin; create unique index on t1 (n)
alter table t detach partition t1
B: commit
insert into t1 values (1, 1), (2, 1)
insert into t1 values (1, 1), (2, 2)

-- case: locked-referenced-add-column
K: select set_config('kluster.default_shard', min(id)::text, false) from kluster.shards()
create table p (id int primary key, k int unique); create table c (id int primary key, k int references p (k) on update cascade on delete cascade)
insert into p values (1, '1'), (2, '2'); insert into c values (1, '1'), (2, '2')
B: begin; lock table p
alter table c add more int -- at once
B: commit
B: insert into c (id, k) values (9, '9')
insert into c (id, k) values (9, '9')
B: update p set k = '3' where id = 1
delete from p where id = 2
select id, k from c
B: select id, k from c

-- case: locked-referenced-add-check
K: select set_config('kluster.default_shard', min(id)::text, false) from kluster.shards()
create table p (id int primary key, k int unique); create table c (id int primary key, k int references p (k) on update cascade on delete cascade)
insert into p values (1, '1'), (2, '2'); insert into c values (1, '1'), (2, '2')
B: begin; lock table p
alter table c add check (k > 0)
B: commit
B: insert into c (id, k) values (9, '9')
insert into c (id, k) values (9, '9')
B: update p set k = '3' where id = 1
delete from p where id = 2
select id, k from c
B: select id, k from c

-- case: new-names-of-a-table-leave-its-partitions-alone
create table t (id int primary key, n int) partition by list (id); create table t1 partition of t default; create schema s
B: begin; lock t1 in share mode
alter index t_pkey rename to u_pkey -- at once
alter table t rename to u -- at once
alter table u set schema s -- at once
B: commit
alter table s.u rename n to m
B: insert into s.u (id, m) values (1, 1) returning m
insert into s.u values (1, 2)

-- case: share-lock-then-cascade-meets-new-index
create table above (id int primary key); create table below (id int references above, n int)
begin; lock below in share mode
B: begin; create unique index below_n on below (n)
drop table above cascade
B: commit
commit
insert into below values (1, 1), (2, 1)
drop index below_n
B: insert into below values (1, 1), (2, 1)

-- case: new-attribute-reaches-partition-made-meanwhile
create type pair as (a int, b int); create table t of pair partition by list (a); create table t1 partition of t for values in (1)
B: begin; create table t2 partition of t for values in (2)
alter type pair add attribute c int cascade
B: commit
insert into t values (1, 1, 1), (2, 2, 2)
B: select * from t

-- case: renamed-attribute-reaches-partition-attached-meanwhile
create type pair as (a int, b int); create table t of pair partition by list (a); create table t2 (a int, b int); insert into t2 values (2, 2)
B: begin; alter table t attach partition t2 for values in (2)
alter type pair rename attribute b to c cascade
B: commit
select a, c from t
B: select a, c from t2

-- case: alter-only-leaves-locked-partition-alone
create table t (id int, n int) partition by list (id); create table t1 partition of t default
B: begin; lock t1 in share mode
alter table only t alter n set default 5 -- at once
B: commit
insert into t (id) values (1) returning n

-- case: alter-only-leaves-ddl-on-child-alone
create table t (id int, n int); create table child () inherits (t)
B: begin; create index on child (n)
alter table only t alter n set statistics 50 -- at once
B: commit

-- case: alter-only-and-ddl-on-child-do-not-deadlock
create table t (id int, n int); create table child () inherits (t)
B: begin; alter table child add more int
alter table only t alter n set default 5
B: insert into t (id) values (1) returning n
B: commit
select * from t

-- case: type-change-without-cascade-is-refused-at-once
create type pair as (a int, b int); create table t of pair
B: begin; lock t in share mode
alter type pair add attribute c int -- at once
B: commit

-- case: attributes-reach-partitions-of-typed-table
create type pair as (a int, b int); create table t of pair partition by list (a); create table t1 partition of t default; insert into t values (1, 2)
alter type pair rename attribute b to x cascade
select a, x from t
alter type pair add attribute c int cascade
B: insert into t values (2, 3, 4)
select * from t

-- The statement stops in its middle, where it waits for `gate`. The index is committed before it goes on.
-- case: partition-gets-index-in-the-middle-of-alter-only
create table part (id int not null, made int); create table part_high () inherits (part); create table gate (id int primary key)
B: begin; lock gate
alter table only part add constraint part_pkey primary key (id), add foreign key (id) references gate
B: create index part_high_made_idx on part_high (made); commit
B: insert into part_high values (1, 1)
select * from part where made = 1
