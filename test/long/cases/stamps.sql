-- case: new-text-child-locks-parent
create table account (id int primary key, login text unique); insert into account values (1, 'a')
B: begin; select * from account
create table profile (login text primary key references account (login)) -- at once
B: commit

-- case: new-text-child-outdates-snapshot
create table account (id int primary key, login text unique); insert into account values (1, 'a'); create table other (id int primary key)
B: begin isolation level repeatable read; select * from other
create table profile (login text primary key references account (login))
B: select * from account
B: commit

-- case: upgrade-in-two-steps
create table t (k text primary key, n int, kluster_birth int); alter table t drop kluster_birth; create index kluster_key_lock on t (n)
insert into t values (repeat('x', 766) || 'a'), (repeat('x', 766) || 'b')
K: reindex (stamps) table t
drop index kluster_key_lock
K: reindex (stamps) table t
select count(*) from t

-- case: undo-of-dropped-stamps-meets-long-keys
create table t (k text not null unique); alter table t add primary key (k)
insert into t values (repeat('x', 766) || 'a'), (repeat('x', 766) || 'b')
begin; alter table t add kluster_version int; rollback
B: select length(k) from t for key share

-- case: no-stamps-after-other-ddl
create table t (id int primary key, kluster_version int); insert into t values (1, 77)
K: do $$ begin alter table t rename kluster_version to v; reindex (stamps) table t; assert false; exception when active_sql_transaction then null; end $$
B: select * from t
