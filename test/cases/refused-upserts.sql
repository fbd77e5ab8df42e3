-- ON CONFLICT with a row that another key refuses, while an open transaction writes the values of the arbiter.

-- case: an-upsert-waits-for-its-arbiter-although-another-key-refuses-it
create table account (id int primary key, code int unique, n int); insert into account values (2, 2, 0), (4, 4, 0), (6, 6, 0)
K: alter table account set (distribute_by = id, partitions = 4)
begin; insert into account values (1, 1, 0)
B: insert into account values (2, 1, 5), (4, 8, 5) on conflict (code) do update set n = excluded.n returning *
commit
B: table account
begin; insert into account values (3, 3, 0)
B: insert into account values (6, 3, 5) on conflict (code) do update set n = excluded.n returning *
commit
B: table account
begin; insert into account values (5, 5, 0)
B: insert into account values (6, 5, 5) on conflict (code) do update set n = excluded.n returning *
rollback
B: table account

-- case: do-nothing-waits-for-its-arbiter-although-another-key-refuses-it
create table account (id int primary key, code int unique); insert into account values (2, 2), (4, 4), (6, 6)
K: alter table account set (distribute_by = id, partitions = 4)
begin; insert into account values (1, 1), (3, 3), (5, 5)
B: insert into account values (6, 1), (6, 3), (7, 7), (2, 5) on conflict (code) do nothing returning *
commit
B: table account
begin; update account set code = 9 where id = 1
B: insert into account values (6, 9) on conflict (code) do nothing
rollback
B: table account

-- case: the-arbiter-of-an-ordinary-table-is-awaited-too
create table account (id int primary key, code int unique, n int); insert into account values (2, 2, 0), (4, 4, 0), (6, 6, 0)
begin; insert into account values (3, 3, 0)
B: insert into account values (6, 3, 5) on conflict (code) do update set n = excluded.n returning *
commit
B: table account
begin; insert into account values (5, 5, 0)
B: insert into account values (6, 5, 5) on conflict (code) do nothing returning *
commit
B: table account

-- case: with-a-snapshot-the-awaited-arbiter-is-a-conflict
create table account (id int primary key, code int unique, n int); insert into account values (2, 2, 0), (6, 6, 0)
K: alter table account set (distribute_by = id, partitions = 4)
begin; insert into account values (1, 1, 0)
B: begin isolation level repeatable read; insert into account values (6, 1, 5) on conflict (code) do update set n = 1
commit
B: rollback
begin; insert into account values (3, 3, 0)
B: begin isolation level repeatable read; insert into account values (6, 3, 5) on conflict (code) do nothing
commit
B: rollback; table account

-- case: awaited-rival-moves-into-the-home-partition
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (1, 1, 0)
B: insert into t values (3, 1, 5) on conflict (code) do update set n = excluded.n returning *
update t set id = 4 where id = 1; commit
B: table t

-- case: awaited-rival-is-reinserted-at-home-do-nothing
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (1, 1, 0)
B: insert into t values (3, 1, 5) on conflict (code) do nothing returning *
delete from t where id = 1; insert into t values (4, 1, 1); commit
B: table t

-- case: awaited-rival-moves-to-a-third-partition
create table t (id int primary key, code int unique, n int); insert into t values (6, 6, 0)
K: alter table t set (distribute_by = id, partitions = 4)
begin; insert into t values (1, 1, 0)
B: insert into t values (6, 1, 5) on conflict (code) do update set n = excluded.n returning *
update t set id = 3 where id = 1; commit
B: table t
begin; insert into t values (2, 2, 0)
B: insert into t values (6, 2, 5) on conflict (code) do nothing returning *
update t set id = 1 where id = 2; commit
B: table t

-- case: awaited-rival-leaves-the-home-partition
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (4, 1, 0)
B: insert into t values (3, 1, 5) on conflict (code) do update set n = excluded.n returning *
update t set id = 1 where id = 4; commit
B: table t

-- case: rival-is-updated-deleted-or-renamed
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0), (2, 2, 0)
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (1, 1, 0)
B: insert into t values (3, 1, 5) on conflict (code) do update set n = t.n + excluded.n returning *
update t set n = 10 where id = 1; commit
B: table t
begin; update t set code = 8 where id = 2
B: insert into t values (3, 8, 5) on conflict (code) do update set n = excluded.n returning *
update t set code = 9 where id = 2; commit
B: table t
begin; delete from t where id = 2
B: insert into t values (3, 9, 5) on conflict (code) do update set n = excluded.n returning *
commit
B: table t

-- case: the-update-of-the-rival-moves-it-or-is-filtered
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (1, 1, 0)
B: insert into t values (3, 1, 5), (5, 5, 5) on conflict (code) do update set id = excluded.id + 1 returning *
commit
B: table t
begin; insert into t values (1, 8, 0)
B: insert into t values (3, 8, 5) on conflict (code) do update set id = excluded.id returning *
commit
B: table t
begin; insert into t values (2, 2, 0)
B: insert into t values (3, 2, 5), (6, 6, 6) on conflict (code) do update set n = 1 where t.n > 0 returning *
commit
B: table t

-- case: rival-gets-a-lower-primary-key
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
begin; insert into t values (9, 1, 0)
B: insert into t values (3, 1, 5) on conflict (code) do update set n = excluded.n returning *
update t set id = 1 where id = 9; commit
B: table t

-- case: rival-is-reinserted-with-a-lower-primary-key
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
begin; insert into t values (9, 1, 0)
B: insert into t values (3, 1, 5), (20, 20, 5) on conflict (code) do update set n = t.n + excluded.n returning *
delete from t where id = 9; insert into t values (1, 1, 100); commit
B: table t

-- case: do-nothing-and-a-rival-with-a-lower-primary-key
create table t (id int primary key, code int unique, n int); insert into t values (3, 3, 0)
begin; insert into t values (9, 1, 0)
B: insert into t values (3, 1, 5), (20, 20, 5) on conflict (code) do nothing
update t set id = 1 where id = 9; commit
B: table t

-- case: local-arbiter-of-a-distributed-table-and-a-lower-primary-key
create table t (tenant int, id int, code int, n int, primary key (tenant, id), unique (tenant, code)); insert into t values (1, 3, 3, 0)
K: alter table t set (distribute_by = tenant, partitions = 2)
begin; insert into t values (1, 9, 1, 0)
B: insert into t values (1, 3, 1, 5) on conflict (tenant, code) do update set n = excluded.n returning *
update t set id = 1 where id = 9; commit
B: table t

-- case: expression-arbiter-and-a-lower-primary-key
create table t (id int primary key, mail text, n int); create unique index on t (lower(mail)); insert into t values (3, 'c', 0)
begin; insert into t values (9, 'Ann', 0)
B: insert into t values (3, 'ANN', 5) on conflict (lower(mail)) do update set n = excluded.n returning *
update t set id = 1 where id = 9; commit
B: table t

-- case: arbiter-of-the-compute-node-comes-home
create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table t (id int primary key, name text collate blind unique, n int); insert into t values (3, 'c', 0)
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (1, 'Ann', 0)
B: insert into t values (3, 'ANN', 5) on conflict (name) do update set n = excluded.n returning *
update t set id = 4 where id = 1; commit
B: table t

-- case: exclusion-arbiter-elsewhere-and-coming-home
create table t (id int primary key, during int4range, constraint apart exclude using gist (during with &&)); insert into t values (3, '[100,101)')
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (1, '[1,10)')
B: insert into t values (3, '[5,6)') on conflict on constraint apart do nothing returning *
commit
begin; insert into t values (2, '[20,30)')
B: insert into t values (3, '[25,26)'), (7, '[50,51)') on conflict on constraint apart do nothing returning *
update t set id = 4 where id = 2; commit
B: table t

-- case: a-later-row-of-the-batch-with-two-arbiters-is-no-explanation
create table t (id int primary key, code int unique, live bool); create unique index on t (code) where live; insert into t values (3, 3, true)
insert into t values (3, 1, true), (20, 1, false) on conflict (code) where live do nothing
table t

-- case: skipped-row-equal-on-the-shard-float-ordinary
create table t (id int primary key, code float8 unique); insert into t values (3, 3)
insert into t values (3, '-0'), (20, '0') on conflict (code) do nothing
table t
delete from t where id = 20
insert into t values (3, 'NaN'), (21, '-NaN') on conflict (code) do nothing
table t
