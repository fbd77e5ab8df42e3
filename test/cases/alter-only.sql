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
