-- case: create-as-with-variable
create table sale(id int primary key, yr int); insert into sale values (1, 2023), (2, 2024)
do $$ declare y int := 2024; begin create table report as select * from sale where yr = y; end $$
select * from report
create function keep(y int) returns void language sql as $$ create table kept as select y, id from sale where yr = y $$; select keep(2023)
B: table kept

-- case: create-as-if-not-exists-in-tenant-schema
create schema acme; create table setting(k int primary key, v text); insert into setting values (1, 'shared')
set search_path = acme, public
create table if not exists setting as select * from public.setting
update setting set v = 'acme'
select v from public.setting

-- case: create-as-with-changing-with
create table job(id int primary key, a int default 7, b int default 8); create rule keep as on delete to job do instead update job set a = -1 where id = old.id returning job.*
insert into job values (1, 1, 1)
create table added as with i as (insert into job(id, b, a) values (2, 20, 10) returning *) select * from i
create table added2 as with i as (insert into job(id) values (3) returning *) select * from i
create table archive as with d as (delete from job where id = 1 returning id) select * from d
select * from job order by 1
create table mixed as with a as (select 5 as n), i as (insert into job(id) select n from a returning id), unused as (update job set b = 0) select (select n from a) as n from i union all select count(*) from job
table mixed
table job

-- case: create-as-sees-itself
create table t (id int)
create table inventory as select tablename::text from pg_tables where schemaname = 'public'
select * from inventory order by 1

-- case: create-as-from-transition-table
create temp table feed (id int)
create function keep() returns trigger language plpgsql as $$ begin create table public.batch as select * from fresh; return null; end $$
create trigger keep after insert on feed referencing new table as fresh for each statement execute function keep()
insert into feed values (1), (2)
B: select * from batch order by 1

-- case: explain-execute-makes-local-table
prepare p as select 1 as a into made
do $$ begin execute 'explain analyze execute p'; exception when feature_not_supported then create table made as select 1 as a; end $$
select * from made
B: select * from made
