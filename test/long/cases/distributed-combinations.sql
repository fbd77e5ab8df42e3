-- case: reindex-table-checks-invalid-global-key
create table t (id int primary key, k int); insert into t values (1,1),(3,1),(2,2)
K: alter table t set (distribute_by = id, partitions = 2)
create unique index concurrently u on t (k)
B: select * from t where k = 1
B: update t set k = k where k = 2
create table c (k int references t (k))
insert into t values (4,2) on conflict (k) do nothing
alter table t add unique using index u
alter table t alter id type text
reindex index u
reindex table t
select indisvalid from pg_index where indexrelid = 'u'::regclass
reindex table concurrently t
delete from t where id = 3
reindex table t
B: select indisvalid from pg_index where indexrelid = 'u'::regclass
B: insert into t values (3,1)

-- case: replaced-and-renamed-triggers
create table t (id int primary key); create table l (x text); create function f() returns trigger language plpgsql as $$ begin insert into l values (tg_name || tg_level || tg_argv[0]); return null; end $$
K: alter table t set (distribute_by = id, partitions = 2)
create trigger a after insert on t referencing new table as n for each row execute function f('1')
create or replace trigger a after insert on t for each row execute function f('2')
B: insert into t values (1),(3)
create or replace trigger a after insert on t referencing new table as n for each row execute function f('3')
B: insert into t values (2)
create or replace trigger a after insert on t referencing new table as n for each statement execute function f('4')
create constraint trigger c after insert on t deferrable for each row execute function f('5')
create or replace trigger c after insert on t for each row execute function f('6')
alter table t rename constraint c to d
B: insert into t values (4); select * from l
K: alter table t set (partitions = 3)
B: begin; set constraints d deferred; insert into t values (5); select * from l; commit
