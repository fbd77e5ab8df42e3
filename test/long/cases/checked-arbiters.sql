-- ON CONFLICT with an arbiter that the compute node checks, while another transaction changes the conflicting row.
-- With 2 partitions, the ids 1 and 2 are in one part, and 3 to 5 in the other.

-- case: unrefused-do-nothing-and-a-rival-that-comes-home
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table t (id int primary key, name text collate blind unique, n int); insert into t values (3, 'c', 0)
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (1, 'Ann', 0)
B: insert into t values (5, 'ANN', 5) on conflict (name) do nothing returning *
update t set id = 4 where id = 1; commit
B: table t

-- case: unrefused-upsert-and-a-rival-that-comes-home
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table t (id int primary key, name text collate blind unique, n int); insert into t values (3, 'c', 0)
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (1, 'Ann', 0)
B: insert into t values (5, 'ANN', 5) on conflict (name) do update set n = t.n + excluded.n returning *
update t set id = 4 where id = 1; commit
B: table t

-- case: unrefused-exclusion-and-a-rival-that-comes-home
create table t (id int primary key, during int4range, constraint apart exclude using gist (during with &&)); insert into t values (3, '[100,101)')
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (1, '[1,10)')
B: insert into t values (5, '[5,6)') on conflict on constraint apart do nothing returning *
update t set id = 4 where id = 1; commit
B: table t

-- case: refused-do-nothing-with-a-collation-and-a-lower-key
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table t (id int primary key, name text collate blind unique, n int); insert into t values (3, 'c', 0)
begin; insert into t values (9, 'Ann', 0)
B: insert into t values (3, 'ANN', 5) on conflict (name) do nothing returning *
update t set id = 1 where id = 9; commit
B: table t

-- case: unrefused-do-nothing-with-a-collation-and-a-lower-key
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table t (id int primary key, name text collate blind unique, n int); insert into t values (3, 'c', 0)
begin; insert into t values (9, 'Ann', 0)
B: insert into t values (20, 'ANN', 5) on conflict (name) do nothing returning *
update t set id = 1 where id = 9; commit
B: table t

-- case: unrefused-upsert-with-a-collation-and-a-lower-key
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table t (id int primary key, name text collate blind unique, n int); insert into t values (3, 'c', 0)
begin; insert into t values (9, 'Ann', 0)
B: insert into t values (20, 'ANN', 5) on conflict (name) do update set n = t.n + excluded.n returning *
update t set id = 1 where id = 9; commit
B: table t

-- case: snapshot-and-an-updated-rival-with-a-collation
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table t (id int primary key, name text collate blind unique, n int); insert into t values (3, 'c', 0)
insert into t values (4, 'Ann', 0)
B: begin isolation level repeatable read; select count(*) from t
update t set n = 1 where id = 4
B: insert into t values (5, 'ANN', 5) on conflict (name) do nothing returning *
B: rollback

-- case: snapshot-and-a-replaced-rival-of-an-exclusion
create table t (id int primary key, during int4range, constraint apart exclude using gist (during with &&)); insert into t values (3, '[100,101)')
insert into t values (4, '[1,10)')
B: begin isolation level repeatable read; select count(*) from t
delete from t where id = 4; insert into t values (6, '[4,8)')
B: insert into t values (5, '[5,6)') on conflict on constraint apart do nothing returning *
B: rollback
