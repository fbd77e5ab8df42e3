-- case: cursor-pauses
create table t (id int primary key, v text)
insert into t select g, repeat('x', 2000) from generate_series(1, 40000) g
analyze t
begin
declare c no scroll cursor for select id, v from t
move 1 in c
select pg_sleep(45)
select pg_sleep(45)
move all in c
commit
