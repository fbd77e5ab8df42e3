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

-- case: composite-key-loses-attribute
create type pair as (a int, b int); create table t (k pair, n int); insert into t select row(1, g)::pair, g from generate_series(1, 12) g
K: alter table t set (distribute_by = k, partitions = 4)
K: do $r$ begin execute $q$alter type pair drop attribute b$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$

-- case: transition-table-of-named-part-after-dropped-column
create table t (gone int, id int primary key, n int); alter table t drop gone; create table seen (id int, n int)
K: alter table t set (distribute_by = id, partitions = 2)
create function see() returns trigger language plpgsql as $$ begin insert into seen select id, n from fresh; return null; end $$
create trigger a after insert on t referencing new table as fresh for each row execute function see()
insert into t values (2, 20)
K: do $r$ begin execute $q$do $$ begin execute format('insert into %s values (1, 10)', coalesce(to_regclass('t_p0'), 't'::regclass)); end $$$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
table seen

-- case: transition-table-of-attached-partition
create table t (id int, n int); create table seen (id int, n int)
K: alter table t set (distribute_by = id, partitions = 2)
create function see() returns trigger language plpgsql as $$ begin insert into seen select id, n from fresh; return null; end $$
create trigger a after insert on t referencing new table as fresh for each row execute function see()
K: alter table t detach partition t_p0; create table mine (n int, id int); alter table t attach partition mine for values with (modulus 2, remainder 0)
K: do $r$ begin execute $q$insert into t values (1, 10)$q$; raise 'accepted'; exception when sqlstate '0A000' then null; end $r$
table seen

-- case: comment-hides-check-of-part
create table t (id int primary key, n int); insert into t values (1, 1), (3, -1)
K: alter table t set (distribute_by = id, partitions = 2)
K: alter table t_p0 add check (n > 0); comment on table t_p0 is 'first'
K: do $$ begin alter table t alter id type int using 4 - id; exception when dependent_objects_still_exist then null; end $$
K: do $$ begin if (select min(n) from t_p0) < 0 then raise 'violated check'; end if; end $$
