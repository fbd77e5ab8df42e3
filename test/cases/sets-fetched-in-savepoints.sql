-- The query of a set-returning SQL function goes on after the savepoint in which a FETCH has started it.

-- case: rollback-between-rows
create table o (id int primary key); insert into o values (1), (2), (3); create table i (id int primary key); insert into i select generate_series(1, 3)
create function items(n int) returns setof int stable language sql as $$ select id + 10 * n from i order by id $$
begin; declare c no scroll cursor for select items(id) from o order by id; fetch 3 from c
savepoint s; fetch 1 from c
rollback to s
fetch all from c
commit

-- case: rollback-with-rows-beyond-work-mem
create table i (id int primary key, t text); insert into i select g, repeat('x', 200) from generate_series(1, 5000) g
create function items(n int) returns setof text stable language sql as $$ select id || t from i where n = 2 or id = 1 order by id $$
begin; set local work_mem = 64; declare c no scroll cursor for select items(g) from generate_series(1, 2) g; fetch 1 from c
savepoint s; fetch 1 from c
rollback to s
move 4990 in c
fetch all from c
commit

-- case: release-then-rollback-of-the-outer-savepoint
create table i (id int primary key); insert into i select generate_series(1, 3)
create function items(n int) returns setof int stable language sql as $$ select id + 10 * n from i order by id $$
begin; declare c no scroll cursor for select items(g) from generate_series(1, 2) g; fetch 3 from c
savepoint a; savepoint b; fetch 1 from c
release b; rollback to a
fetch all from c
commit

-- case: caught-error-between-rows
create table i (id int primary key); insert into i select generate_series(1, 3); create table log (n int primary key)
create function items(n int) returns setof int stable language sql as $$ select id + 10 * n from i order by id $$
do $$ declare c no scroll cursor for select items(g) from generate_series(1, 2) g; n int; begin open c; move 3 in c; begin fetch c into n; raise exception 'x'; exception when raise_exception then null; end; fetch c into n; insert into log values (n); fetch c into n; insert into log values (n); end $$
select * from log order by 1

-- case: rollback-of-a-write-after-the-fetch
create table i (id int primary key); insert into i select generate_series(1, 3)
create function items(n int) returns setof int stable language sql as $$ select id + 10 * n from i order by id $$
begin; declare c no scroll cursor for select items(g) from generate_series(1, 2) g; fetch 3 from c
savepoint s; fetch 1 from c; delete from i
rollback to s
fetch all from c
commit
