-- case: freed-lists-do-not-make-the-read-set-large
-- Each round lists half of the rows of t. 300 such lists exceed the 1 MiB after which reads are proved with locks.
create table t (id int primary key, code int unique, n int); create table a (id int primary key, n int); insert into t select g, g, 0 from generate_series(10, 999) g; insert into t values (1, 1, 0); insert into a values (1, 0)
create function catch_duplicates(rounds int) returns void language plpgsql as $$ declare seen int; begin for i in 1..rounds loop select sum(n) into seen from t; begin insert into t values (3, 1, 0); exception when unique_violation then null; end; end loop; end $$
K: alter table t set (distribute_by = id, partitions = 2)
begin; update a set n = 9 where id = 1
B: begin isolation level serializable; select * from a
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
B: select catch_duplicates(25) -- at once
rollback
B: insert into t values (3, 3, 0); commit
select count(*) from t
