-- case: only-drops-column-of-parent
create table t (id int primary key, a int, b int); create table c () inherits (t)
insert into t values (1, 2, 3); insert into c values (4, 5, 6)
alter table only t drop column a
B: select * from t order by id
B: select * from c

-- case: only-changes-nullability-of-parent
create table t (id int, a int not null, b int); create table c () inherits (t)
alter table only t alter a drop not null
B: insert into t values (1, null, 1)
B: insert into c values (2, null, 2)

-- case: only-drops-key-of-partitions
create table t (id int primary key) partition by list (id); create table t1 partition of t for values in (1)
alter table only t drop constraint t_pkey
B: insert into t values (1), (1)
select * from t

-- case: stranger-is-refused-before-any-lock
create type pair as (a int, b int); create table t of pair partition by list (a); create table t1 partition of t for values in (1)
B: begin; lock t in share mode
create role stranger; grant stranger to current_user; set role stranger
alter table t detach partition t1 -- at once
alter table t rename a to z -- at once
alter type pair add attribute c int cascade -- at once
B: commit
reset role; drop role stranger

-- case: only-primary-key-leaves-child-nullable
create table t (id int, n int); create table c () inherits (t)
alter table only t add primary key (id)
B: select attnotnull from pg_attribute where attrelid = 'c'::regclass and attname = 'id'
B: insert into c values (null, 1)

-- case: only-primary-key-with-null-in-child
create table t (id int, n int); create table c () inherits (t); insert into c values (null, 1)
alter table only t add primary key (id)
B: select count(*), count(id) from c
B: select * from c where id is null
B: update c set n = 2
alter table c alter id set not null

-- case: only-primary-key-with-null-in-partition
create table t (id int, n int) partition by list (id); create table c partition of t default; insert into t values (null, 1)
alter table only t add primary key (id)
B: select attrelid::regclass::text, attnotnull from pg_attribute where attrelid in ('t'::regclass, 'c'::regclass) and attname = 'id'
alter table only c add primary key (id)
B: select * from t

-- case: only-primary-key-using-index-leaves-child-nullable
create table t (id int, n int); create table c () inherits (t); create unique index i on t (id)
alter table only t add primary key using index i
B: insert into c values (null, 1)

-- case: only-drop-column-while-child-is-dropped
create table t (id int, n int); create table c () inherits (t)
B: begin; drop table c
begin; alter table only t drop n
B: commit
commit
B: select * from t

-- case: only-drop-column-while-child-is-dropped-other-way
create table t (id int, n int); create table c () inherits (t)
begin; drop table c
B: begin; alter table only t drop n
commit
B: commit
select * from t

-- case: only-inherit-waits-while-child-is-dropped
create table t (id int, n int); create table c () inherits (t); create table top (id int)
B: begin; lock top; drop table c
alter table only t inherit top
B: commit
B: select inhrelid::regclass::text from pg_inherits

-- case: only-drop-key-leaves-reader-of-child-alone
create table t (id int, n int); create table c () inherits (t); alter table t add constraint k unique (id)
B: begin; select * from c
alter table only t drop constraint k -- at once
B: commit

-- case: only-drop-foreign-key-and-writer-of-child-do-not-deadlock
create table t (id int, n int); create table c () inherits (t); create table p (id int primary key); alter table t add constraint k foreign key (id) references p
B: begin; insert into c values (1, 1)
alter table only t drop constraint k
B: insert into t values (2, 2)
B: commit
select * from t

-- case: only-drop-check-leaves-grandchild-alone
create table t (id int, n int); create table c () inherits (t); create table g () inherits (c); alter table t add constraint k check (n > 0)
begin; alter table only t drop constraint k
B: select * from g -- at once
commit
B: insert into g values (1, 0)

-- case: only-alter-constraint-leaves-reader-of-child-alone
create table t (id int, n int); create table c () inherits (t); create table p (id int primary key); alter table t add constraint k foreign key (id) references p
B: begin; select * from c
alter table only t alter constraint k deferrable -- at once
B: commit

-- case: only-validate-leaves-index-on-child-alone
create table t (id int, n int); create table c () inherits (t); alter table t add constraint k check (n > 0) no inherit not valid
B: begin; create index on c (n)
alter table only t validate constraint k -- at once
B: commit

-- case: only-rename-key-leaves-reader-of-partition-alone
create table t (id int, n int) partition by list (id); create table c partition of t default; alter table t add constraint k unique (id)
B: begin; select * from c
alter table only t rename constraint k to l -- at once
B: commit

-- case: only-not-null-leaves-locked-child-alone
create table t (id int, n int); create table c () inherits (t)
B: begin; lock c
alter table only t alter n set not null -- at once
B: commit

-- case: only-primary-key-above-partition-that-is-not-null
create table t (id int, n int) partition by list (id); create table c partition of t (id not null) default
alter table only t add primary key (id)
B: select attrelid::regclass::text, attnotnull from pg_attribute where attrelid in ('t'::regclass, 'c'::regclass) and attname = 'id'
