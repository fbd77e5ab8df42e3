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

-- case: column-type-changed-meanwhile
create table t (id int primary key, n int)
begin; create function f(x t.n%type) returns int language plpgsql as $$ begin return 1; end $$
B: alter table t alter n type bigint
commit
B: select pg_get_function_arguments('f'::regproc)

-- case: cast-made-meanwhile
create type mood as enum ('low'); create function label(mood) returns text immutable language sql as $$ select 'other' $$; create table t (m mood); insert into t values ('low')
begin; create view v as select m::text from t
B: create cast (mood as text) with function label(mood)
commit
B: select * from v
