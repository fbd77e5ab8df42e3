-- case: first-commit-waits-for-no-open-writer
create table t (id int primary key, on_call bool); insert into t values (1, true), (2, true)
begin isolation level serializable; select count(*) from t where on_call
B: begin isolation level serializable; select count(*) from t where on_call
update t set on_call = false where id = 1
B: update t set on_call = false where id = 2 -- at once
commit -- at once
B: commit
table t

-- case: reader-commits-before-the-writer
create table t (id int primary key, n int); create table u (n int); insert into t values (1, 0), (2, 0), (3, 0)
begin isolation level serializable; delete from t where id = 3; table t; insert into u select sum(n) from t; insert into t values (4, 0)
B: begin isolation level serializable; update t set n = 1 where id = 1 -- at once
commit -- at once
B: commit
table t

-- case: duplicate-of-a-key-that-was-seen-free
create table t (id int primary key)
begin isolation level serializable; select from t where id = 1
B: begin isolation level serializable; select from t where id = 1
insert into t values (1)
B: insert into t values (1)
commit
B: rollback

-- case: both-add-to-what-they-have-joined
create table room (id int primary key); create table booking (room int, day int); insert into room values (1)
begin isolation level serializable; select count(*) from room join booking on id = room
B: begin isolation level serializable; select count(*) from room join booking on id = room
insert into booking values (1, 1)
B: insert into booking values (1, 2) -- at once
B: commit -- at once
commit
table booking
