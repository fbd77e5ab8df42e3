-- Session B waits for A here, so that both compute nodes come to the same definitions.

-- case: generated-index-name-misses-its-decision
create table t (id int primary key, mail text); create view t_lower_idx as select 1 as a
begin; create unique index on t (lower(mail))
B: drop view t_lower_idx
commit
insert into t values (1, 'ann')
B: select indexname from pg_indexes where tablename = 't' order by 1
B: insert into t values (2, 'ANN')
select * from t order by 1

-- case: like-copies-index-made-meanwhile
create table model (id int primary key, a int)
begin; create table t (like model including all)
B: create unique index on model (a); comment on column model.a is 'later'
commit
insert into t values (1, 1), (2, 1)
B: select indexname, col_description('t'::regclass, 2) from pg_indexes where tablename = 't' order by 1
B: select count(*) from (values (1)) v (a) left join t using (a)

-- case: grantor-follows-order-of-oids
begin; create role one
B: create role two
commit
create role twofold; create role reader; grant one, two to twofold; grant twofold to current_user; create table t (id int); grant select on t to one, two with grant option
set role twofold; grant select on t to reader; reset role
revoke select on t from one cascade
select has_table_privilege('reader', 't', 'select')
B: select has_table_privilege('reader', 't', 'select')
