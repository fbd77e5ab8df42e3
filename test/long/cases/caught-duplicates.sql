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

-- case: a-listed-check-before-25-reads-makes-the-duplicate-a-conflict
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
create table r (id int primary key, n int); insert into r select g, 0 from generate_series(1, 30) g
K: alter table t set (distribute_by = id, partitions = 2)
B: begin isolation level serializable; select * from t where code = 5
B: insert into t values (2, 2, 0)
B: do $$ begin for i in 1..25 loop perform n from r where id = i; end loop; end $$
begin isolation level serializable; select * from t where code = 5; insert into t values (1, 5, 0); commit
B: insert into t values (4, 5, 0)
B: rollback
B: table t

-- case: a-check-of-an-ordinary-table-before-25-reads
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
create table r (id int primary key, n int); insert into r select g, 0 from generate_series(1, 30) g
B: begin isolation level serializable; select * from t where code = 5
B: insert into t values (2, 2, 0)
B: do $$ begin for i in 1..25 loop perform n from r where id = i; end loop; end $$
begin isolation level serializable; select * from t where code = 5; insert into t values (1, 5, 0); commit
B: insert into t values (4, 5, 0)
B: rollback
B: table t

-- case: two-queries-of-16-partitions-follow-the-check
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
K: alter table t set (distribute_by = id, partitions = 16)
B: begin isolation level serializable; select * from t where code = 5
B: select * from t where code = 6
B: select * from t where code = 7
B: insert into t select g, g, 0 from generate_series(100, 199) g
begin isolation level serializable; select * from t where code = 5; insert into t values (1, 5, 0); commit
B: insert into t values (4, 5, 0)
B: rollback
B: table t
