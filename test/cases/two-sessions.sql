-- case: update-waits-for-delete
create table seat (id int primary key, taken bool); insert into seat values (1, false), (2, false)
K: alter table seat set (distribute_by = id, partitions = 2)
begin; delete from seat where id = 1
B: update seat set taken = true where id = 2 -- at once
B: update seat set taken = true where id = 1
commit
select * from seat

-- case: second-insert-of-a-key-follows-the-first
create table login (name text primary key, node text)
begin; insert into login values ('ann', 'A')
B: insert into login values ('ann', 'B')
rollback
begin; insert into login values ('bo', 'A')
B: insert into login values ('bo', 'B')
commit
select * from login order by name

-- case: workers-skip-locked-jobs
create table job (id int primary key); insert into job select generate_series(1, 3)
begin; select id from job order by id limit 1 for update skip locked
B: select id from job order by id limit 1 for update skip locked -- at once
B: select id from job where id = 1 for update nowait -- at once
commit

-- case: snapshot-covers-all-shards
create table purse (id int primary key, coins int); insert into purse select generate_series(1, 8), 10
K: alter table purse set (distribute_by = id, partitions = 2)
B: begin isolation level repeatable read; select coins from purse where id = 1
update purse set coins = coins + 1 -- at once
B: select sum(coins) from purse; commit
B: select sum(coins) from purse

-- case: advisory-lock-holds-on-the-other-node
select pg_advisory_lock(7)
B: select pg_try_advisory_lock(7), pg_try_advisory_lock(8)
B: select pg_advisory_lock(7)
select pg_advisory_unlock(7)
select pg_try_advisory_lock(7)

-- case: locking-search-keeps-line-breaks-and-backslashes
create table label (name varchar(20) primary key, rank int); create index on label (rank)
insert into label values (E'a\nb', 1), ('a\nb', 1), ('it''s', 1); insert into label select g, g from generate_series(2, 300) g
select length(name) from label where rank = 1 and name <> E'a\nb' and name <> 'it''s' for update
select length(name) from label where rank = 1 and name <> 'a\nb' order by name for update
